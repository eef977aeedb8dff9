package job

import (
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
)

// DefaultsNewest is the newest value of Spec.Defaults.
const DefaultsNewest = 2

// Facts are what defaults may know of the training split.
type Facts struct {
	Records int64
	// Merged is how many records they stand for if equal ones were merged, and otherwise 0.
	Merged int64
	// Positives is the share of the positive labels, and negative if it is not known.
	Positives float64
	// Resampled says that the validation files have clearly another share.
	Resampled bool
	// Parts is the number of files in time order.
	Parts int
	// Values has the number of different values by field, as far as they were counted.
	Values map[string]int64
	// Rare has, by field, about how many values occur exactly once, twice and so on, up to RareCounts times. It is empty for
	// a field whose occurrences were not counted.
	Rare map[string][]int64
}

// RareCounts is the most occurrences of a rare value.
const RareCounts = 4

// defaultRule works out one setting that a job leaves out.
type defaultRule struct {
	// path is below spec. The manual shows what, and job explain shows why.
	path, what, why string
	// value returns nil for the default of WithDefaults.
	value func(resolver) any
}

// resolver is what a rule sees.
type resolver struct {
	*Spec
	Facts
	job *Job
}

// only returns the value if the condition holds, and otherwise nil.
func only(condition bool, value any) any {
	if !condition {
		return nil
	}
	return value
}

// hasRecipe reports whether the job has the defaults of version 2.
func (j *Job) hasRecipe() bool { return j.Spec.Defaults >= 2 }

// openRecipe lists in Spec.Auto what the job leaves to the rules, to pretrained vectors or to the model of a warm start.
func (o opener) openRecipe() {
	s := &o.job.Spec
	s.Data.openTransforms()
	scale := float32(0.01)
	if s.Data.Retrieval() != nil {
		scale = 0.05
		setDefault(&s.Train.Optimizer.Name, optim.Adam) // before WithDefaults fills in the settings of another
	}
	setDefault(&s.Train.EmbeddingInit.Kind, random.Normal)
	if !o.given("train.embedding_init.scale") {
		s.Train.EmbeddingInit.Scale = scale
	}
	setDefault(&s.Train.DenseOptimizer, &optim.Config{}) // so that it takes only the name of the other optimizer
	for _, rule := range recipe {
		if valueAt(reflect.ValueOf(s), rule.path).IsValid() {
			o.open(rule.path)
		}
	}
	o.open(autoShards, autoTables, autoEmbeddingDim, autoBatchNorm)
}

// Resolve returns the job with all that it leaves open worked out for its training split.
func (j *Job) Resolve(f Facts) *Job {
	if !j.hasRecipe() {
		s := j.OverParts(f.Parts).ForData(f.Records, f.Positives)
		for path, decay := range map[string]*float32{rowOptimizer + autoDecay: &s.Spec.Train.Optimizer.WeightDecay, autoLinearDecay: &s.Spec.Train.LinearWeightDecay} {
			if f.Merged > 0 && slices.Contains(j.Spec.Auto, path) {
				*decay = round(float64(*decay) * float64(f.Records) / float64(f.Merged))
			}
		}
		return s
	}
	s := j.apart()
	s.Spec.Auto, f.Records = nil, max(f.Records, 1)
	for _, rule := range recipe {
		to := valueAt(reflect.ValueOf(&s.Spec), rule.path)
		if !slices.Contains(j.Spec.Auto, rule.path) || !to.IsValid() {
			continue
		}
		if value := rule.value(resolver{&s.Spec, f, s}); value != nil {
			to.Set(reflect.ValueOf(value).Convert(to.Type()))
		} else {
			to.SetZero()
		}
		if rule.path == autoMinCount && slices.Contains(j.Spec.Auto, autoTables) {
			s.Spec.Embedding.Tables = "" // its default follows from min_count
		}
		*s = s.WithDefaults()
	}
	return s
}

// inherits reports whether a warm start takes a setting from the earlier model. No rule may change it after that.
func (j *Job) inherits(path string) bool {
	open := slices.Contains(j.Spec.Auto, path)
	if j.hasRecipe() {
		j.Spec.Auto = j.without(path).Spec.Auto
	}
	return open
}
