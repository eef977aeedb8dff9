package dataset

import (
	"math"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// weighing describes the weights of the training records. It is zero if they have none.
type weighing struct {
	All, Positives float64
	Merged         uint64 // see Split.Merged
}

func (s *Set) foundWeights() weighing {
	n := s.vocabulary.numbers
	w := weighing{Positives: n.Weights.At(block.LabelPositive)}
	w.All = n.Weights.At(block.LabelNegative) + w.Positives + n.Weights.At(block.LabelNone)
	if s.schema.Rules >= job.RulesRecords && s.found.Survey.repeats(trainingOnly).merged(s.schema) {
		w.Merged = uint64(math.Round(min(w.All/float64(n.Lightest), 1e15)))
	}
	return w
}

// Merged returns how many records a training split stands for whose equal rows were merged, and otherwise 0.
func (p *Split) Merged() uint64 {
	if p.name != "train" {
		return 0
	}
	return p.set.weighing.Merged
}

// MeanWeight returns what training divides the weights by, so that their scale does not matter.
func (s *Set) MeanWeight() float64 {
	if s.weighing.All == 0 || s.schema.Rules < job.RulesRecords {
		return 1
	}
	return s.weighing.All / float64(s.splits["train"].Rows())
}

// PositiveShare returns the share of the Positives. That of the training split is weighted.
func (p *Split) PositiveShare() float64 {
	if w := p.set.weighing; p.name == "train" && w.All > 0 {
		return w.Positives / w.All
	}
	return float64(p.positives) / float64(p.Rows())
}
