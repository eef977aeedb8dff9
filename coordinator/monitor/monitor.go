// Package monitor decides from the scores of the validations how a training goes
// on: with which learning rates, whether at all, and which model was the best.
// It is a pure function of the job and the scores, so a coordinator that takes
// over decides the same.
//
// The order of things is that of FuxiCTR, so that results compare: a validation
// that is not better than the best one lowers the learning rates at once, and
// when enough came in a row, the training ends.
package monitor

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Verdict is what follows from the validations so far.
type Verdict struct {
	// Factor scales the learning rates from here on.
	Factor float32
	// Stop says why the training ends here; empty: it goes on.
	Stop string
	// Best is the best validation; of equals the first. Nil before the first.
	Best *proto.Score
}

// Judge returns the verdict that a job's validations give. It passes over the scores of other splits.
func Judge(j *job.Job, splits []*proto.SplitInfo, scores []*proto.Score) Verdict {
	t := &j.Spec.Train
	trueOdds := TrueOdds(j, splits)
	v := judge(t, trueOdds, scores)
	if j.FollowsRules() { // min_delta says when to stop, and is no reason to throw a better model away
		exact := *t
		exact.Monitor.MinDelta = min(t.Monitor.MinDelta, 1e-9)
		v.Best = judge(&exact, trueOdds, scores).Best
	}
	if e := t.EarlyStopping; e != nil && e.MinGain > 0 && trueOdds {
		v.coolDown(t, scores)
	}
	return v
}

// coolFactor multiplies the learning rates in the last epoch.
const coolFactor = 0.25

// coolDown ends a training that has nearly converged with one epoch at lower learning rates. That gains most of what the rest of
// the schedule would.
func (v *Verdict) coolDown(t *job.Train, scores []*proto.Score) {
	scores = slices.DeleteFunc(slices.Clone(scores), func(s *proto.Score) bool { return s.GetSplit() != "valid" || s.GetCalibrated() })
	epoch := t.Monitor.PerEpoch
	loss := func(i int) float64 { return scores[i].Of(t.Monitor.Task).GetLogLoss() }
	for i := 2 * epoch; i < len(scores); i++ {
		now := scores[i].Of(t.Monitor.Task)
		gained := cmp.Or(now.GetBaseLoss(), eval.BaseLogLoss(now.GetMeanLabel())) - loss(i)
		expected := gainToCome(loss(i-2*epoch)-loss(i-epoch), loss(i-epoch)-loss(i), t.Epochs-int(scores[i].GetEpoch()))
		if gained <= 0 || expected >= t.EarlyStopping.MinGain*gained || int(scores[i].GetEpoch()) < t.Monitor.MinEpochs {
			continue
		}
		v.Factor = min(v.Factor, coolFactor)
		if i+epoch < len(scores) {
			v.Stop = cmp.Or(v.Stop, "the validation loss has settled")
		}
		return
	}
}

// gainToCome estimates what so many further epochs would gain. Gains fall by about the same factor from epoch to epoch.
func gainToCome(before, last float64, epochs int) (sum float64) {
	factor := 1.0
	if last > 0 && before > last {
		factor = last / before
	}
	for range max(1, epochs) {
		last = float64(last * factor)
		sum += last
	}
	return sum
}

// TrueOdds reports whether a job's uncalibrated predictions are meant to have the odds of its validation records.
func TrueOdds(j *job.Job, splits []*proto.SplitInfo) bool {
	return j.Spec.Train.PositiveWeight == 1 && len(j.Spec.Data.FixedColumns()) == 0 && !Resampled(j, splits)
}

// Resampled reports whether the training files have clearly other odds than the validation files, as after balancing the classes.
func Resampled(j *job.Job, splits []*proto.SplitInfo) bool {
	const ratio, sigmas = 1.5, 4
	d := &j.Spec.Data
	if len(d.Valid) == 0 || len(d.Tasks) > 0 || len(splits) < 2 || splits[1].GetSplit() != "valid" {
		return false
	}
	var logOdds [2]float64
	var variance float64
	for i, s := range splits[:2] {
		p := s.GetPositives()
		if p <= 0 || p >= 1 {
			return false
		}
		logOdds[i] = kernel.Ln(p / (1 - p))
		variance += 1 / (float64(s.GetRows()) * p * (1 - p))
	}
	apart := math.Abs(logOdds[0] + kernel.Ln(d.NegativeRate) - logOdds[1])
	return apart > max(kernel.Ln(ratio), sigmas*math.Sqrt(variance))
}

// judge applies train.monitor to the scores. trueOdds says that the predictions are meant to have the odds of the data.
func judge(t *job.Train, trueOdds bool, scores []*proto.Score) Verdict {
	v := Verdict{Factor: 1}
	without := 0 // validations in a row without improvement
	metric, _ := eval.MetricNamed(t.Monitor.Metric)
	for _, s := range scores {
		if s.GetSplit() != "valid" || s.GetCalibrated() || !measured(s.Of(t.Monitor.Task), metric) {
			continue // there is nothing to judge by
		}
		switch {
		case v.Best == nil || better(t.Monitor, trueOdds, s, v.Best):
			v.Best, without = s, 0
			continue
		case int(s.GetEpoch()) <= t.Monitor.MinEpochs:
			continue
		}
		without++
		if p := t.Plateau; p != nil && without%p.Patience == 0 {
			v.Factor = max(float32(v.Factor*p.Factor), p.Least)
		}
	}
	if e := t.EarlyStopping; e != nil && without >= e.Patience {
		v.Stop = fmt.Sprintf("no better %s in %d validations", t.Monitor.Metric, without)
	}
	return v
}

// better reports whether a is an improvement on b. Whatever the metric, a model that predicts better than a constant is
// one on a model that does not, unless the job asks for other odds than those of the data.
func better(m job.Monitor, trueOdds bool, a, b *proto.Score) bool {
	a, b = a.Of(m.Task), b.Of(m.Task)
	if trueOdds && useful(a) != useful(b) {
		return useful(a)
	}
	return Value(m.Metric, a) >= Value(m.Metric, b)+m.MinDelta
}

func useful(s *proto.Score) bool {
	return s.GetLogLoss() < cmp.Or(s.GetBaseLoss(), eval.BaseLogLoss(s.GetMeanLabel()))
}

// measured reports whether the labels of a score give a metric any meaning.
func measured(s *proto.Score, m eval.Metric) bool {
	return !s.GetOneLabel() || m.OneLabel && s.GetSamples() > 0
}

// Value is the monitored value of a score; more is better. Where no group has different labels, the loss stands in for a
// metric within groups.
func Value(metric string, s *proto.Score) float64 {
	_, hasNDCG := s.GetValues()[eval.NDCG]
	if metric == job.MetricGAUC && s.GetGauc() == 0 && s.GetGaucSamples() == 0 || metric == eval.NDCG && !hasNDCG {
		metric = job.MetricLogLoss
	}
	switch metric {
	case job.MetricLogLoss:
		return -s.GetLogLoss()
	case job.MetricAUCLogLoss:
		return s.GetAuc() - s.GetLogLoss()
	case job.MetricGAUC:
		return s.GetGauc()
	case job.MetricAUC:
		return s.GetAuc()
	}
	if m, _ := eval.MetricNamed(metric); m.Less {
		return -s.GetValues()[metric]
	}
	return s.GetValues()[metric]
}
