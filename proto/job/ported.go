package job

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/compute/optim"
)

// Other frameworks have one optimizer for the whole model, usually Adam. This file makes settings that are copied from them mean the same here.

// starvingShare is the share of LAMB's full learning rate below which a job must name the optimizer that it means. For the rows,
// that takes in the usual rates of Adam, up to 0.005. "Low learning rates" in e2e/measure/README.md has the measurements.
const starvingShare = 0.035

// namesAnother reports whether the job names another optimizer than the default. Writing out the default's name changes nothing.
func (s *Spec) namesAnother(given func(path string) bool) bool {
	return given(rowOptimizer+".name") && s.Train.Optimizer.Name != optim.LAMB
}

// shareOptimizer gives the network all settings of the rows' optimizer, if the job names another than LAMB and has no second one. It returns
// given, with those settings of the network added.
func (s *Spec) shareOptimizer(given func(path string) bool) func(path string) bool {
	if !s.namesAnother(given) || s.Train.DenseOptimizer != nil {
		return given
	}
	s.Train.DenseOptimizer = new(s.Train.Optimizer.Dense())
	return func(path string) bool {
		return given(strings.Replace(path, denseOptimizer+".", rowOptimizer+".", 1))
	}
}

// starvingRates returns a fault for each learning rate that suits Adam, but would go to LAMB because the job names no optimizer.
// A warm start may want to move its model only a little.
func (j *Job) starvingRates(given Given) (faults []Fault) {
	t := &j.Spec.Train
	if !j.FollowsRules() || j.Spec.From != nil || given["spec."+rowOptimizer+".name"] {
		return nil
	}
	for _, l := range []learning{rowLearning, denseLearning} {
		o, path := l.of(t), "spec."+l.path
		if !given[path+autoRate] || given[path+".name"] || o.Name != optim.LAMB || o.Counts() || float64(o.LearningRate) >= starvingShare*l.fullRate {
			continue
		}
		faults = append(faults, Fault{Path: path + autoRate, Message: fmt.Sprintf(
			"%v is far too low for the default optimizer, LAMB, whose usual rate is %v: for Adam, write %s: {name: adam, learning_rate: %v}; "+
				"or remove the rate; or add name: lamb to keep it", o.LearningRate, l.fullRate, path, o.LearningRate)})
	}
	return faults
}
