package probe

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
)

// Two models err mostly on the same records, so the difference of their scores is far more certain than either score.

// OneLabel reports whether all records have the same label, so that there is no AUC.
func (s *Score) OneLabel() bool { return s.Result.OneLabel() }

// AUCError is the standard error of the difference to the AUC of another model on the same records, by DeLong et al.
// It is NaN if a label has too few records. For a mean over tasks it is an upper bound.
func (s *Score) AUCError(other *Score) (bound float64) {
	for k, t := range s.Tasks {
		bound += float64(t.share * t.AUCError(other.Tasks[k]))
	}
	if len(s.Tasks) > 0 {
		return bound
	}
	if len(s.records) > 0 && s.records[0].Label < 0 {
		a, weights := s.ownAUCs()
		b, _ := other.ownAUCs()
		return math.Sqrt(pairedVariance(a, b, weights))
	}
	for label := range 2 {
		a, weights := s.placements(float32(label))
		b, _ := other.placements(float32(label))
		bound += pairedVariance(a, b, weights)
	}
	return math.Sqrt(bound)
}

// LogLossError is AUCError for the log loss.
func (s *Score) LogLossError(other *Score) float64 {
	return math.Sqrt(pairedVariance(s.Losses, other.Losses, s.Weights))
}

// EachTask returns the score of every task, or that of the only label.
func (s *Score) EachTask() []*Score {
	if len(s.Tasks) == 0 {
		return []*Score{s}
	}
	return s.Tasks
}

// comparedParts is how many parts of the records tell the standard error of a metric that has no formula for it.
const comparedParts = 64

// Compare returns a metric of one task, its difference to that of another model on the same records, and the standard error of
// the difference. What the task or the records do not define is 0.
func (s *Score) Compare(other *Score, task int, metric string) (value, difference, chance float64) {
	a, b := s.EachTask()[task], other.EachTask()[task]
	value, has := a.Result.Values[metric]
	switch {
	case metric == eval.AUC:
		value, difference, chance = a.AUC, a.AUC-b.AUC, a.AUCError(b)
	case metric == eval.LogLoss:
		value, difference, chance = a.LogLoss, a.LogLoss-b.LogLoss, a.LogLossError(b)
	case has:
		var own, others, weights []float64
		for i, parts := 0, min(comparedParts, len(s.Losses)); i < parts; i++ {
			if part := s.part(i, parts).Parts[task]; part.Samples > 0 {
				own, others, weights = append(own, part.Values[metric]), append(others, other.part(i, parts).Parts[task].Values[metric]), append(weights, part.Weight)
			}
		}
		difference, chance = value-b.Result.Values[metric], math.Sqrt(pairedVariance(own, others, weights))
	}
	defined := func(x float64) float64 {
		if x-x != 0 {
			return 0
		}
		return x
	}
	return defined(value), defined(difference), defined(chance)
}

// ownAUCs returns those of records that each have one. All classes get the same weight.
func (s *Score) ownAUCs() (aucs, weights []float64) {
	classes := map[float32]float64{}
	for _, r := range s.records {
		classes[r.Truth] += float64(r.Weight)
	}
	for _, r := range s.records {
		aucs, weights = append(aucs, float64(r.Score)), append(weights, float64(r.Weight)/classes[r.Truth])
	}
	return aucs, weights
}

// placements has, for each record with a label, the share of the other label's records that score lower.
func (s *Score) placements(label float32) (shares, weights []float64) {
	known := &s.placed[int(label)]
	if known.shares != nil {
		return known.shares, known.weights
	}
	others := slices.DeleteFunc(slices.Clone(s.records), func(r model.Record) bool { return r.Label == label })
	slices.SortFunc(others, func(a, b model.Record) int { return cmp.Compare(a.Score, b.Score) })
	before := make([]float64, len(others)+1)
	for i, r := range others {
		before[i+1] = before[i] + float64(r.Weight)
	}
	for _, r := range s.records {
		if r.Label == label {
			below := sort.Search(len(others), func(i int) bool { return others[i].Score >= r.Score })
			upTo := sort.Search(len(others), func(i int) bool { return others[i].Score > r.Score })
			shares, weights = append(shares, (before[below]+before[upTo])/(2*before[len(others)])), append(weights, float64(r.Weight))
		}
	}
	known.shares, known.weights = shares, weights
	return shares, weights
}

// pairedVariance is the variance of the difference between the weighted means of two measurements of the same records.
func pairedVariance(a, b, weights []float64) float64 {
	var sum, total, squares float64
	for i, w := range weights {
		sum, total = sum+float64(w*(a[i]-b[i])), total+w
	}
	for i, w := range weights {
		d := w * (a[i] - b[i] - sum/total)
		squares += float64(d * d)
	}
	n := float64(len(a))
	return squares / (total * (total - total/n))
}
