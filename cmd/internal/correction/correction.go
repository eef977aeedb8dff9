// Package correction learns from fresh labels what a frozen model gets wrong, and shifts the model's logits by that.
//
// A Kalman filter tracks the effect of each value of each field (filter.go). A logistic regression on the newest labels weighs these
// effects (fit.go). A change of the label rate counts only as far as missing labels cannot explain it (sample.go), and damaged labels
// do not count (screen.go). The labels pass through all of this in an order that their contents determine (state.go), so the result
// does not depend on how they have arrived.
package correction

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Label is a labelled record, as one version of a model sees it.
type Label struct {
	// ID tells it from other records. Of several labels with one ID, the first one of the first File counts.
	ID   uint64
	File string
	// At is when the record was scored, and Seen the time that requests had reached when its label came, or 0. Both are in
	// microseconds since 1970.
	At, Seen int64
	// Requested is how many records its server has scored since the label before.
	Requested int64
	// Keys are those of Fields.Keys, and Score is the frozen model's prediction.
	Keys     []shard.Key
	Score    float32
	Positive bool
}

// known is when the label could first change a score.
func (l *Label) known() int64 { return max(l.At, l.Seen) }

// compare is the order in which labels are learned.
func compare(a, b *Label) int {
	return cmp.Or(cmp.Compare(a.known(), b.known()), cmp.Compare(a.At, b.At), cmp.Compare(a.ID, b.ID))
}

func (l *Label) truth() float64 {
	if l.Positive {
		return 1
	}
	return 0
}

// probability is the frozen score, at a distance from 0 and 1.
func (l *Label) probability() float64 { return min(max(float64(l.Score), 1e-7), 1-1e-7) }

func (l *Label) variance() float64 { return float64(l.probability() * (1 - l.probability())) }

func logit(p float64) float64 { return kernel.Ln(p / (1 - p)) }

// Shift moves the logits of some probabilities. One without a shift keeps its bits.
func Shift(scores, shifts []float32) {
	var factors [128]float32
	for first := 0; first < len(scores); first += len(factors) {
		some := shifts[first:min(first+len(factors), len(shifts))]
		kernel.ExpSlice(factors[:len(some)], some)
		for i, shift := range some {
			if shift != 0 {
				scores[first+i] = float32(withOdds(float64(scores[first+i]), float64(factors[i])))
			}
		}
	}
}

// withOdds returns the probability whose odds are a multiple of those of p.
func withOdds(p, factor float64) float64 {
	raised := float64(p * factor)
	return raised / (raised + (1 - p))
}

// Check returns an error unless the predictions of a model can be corrected.
func Check(head *model.Head) error {
	if len(head.Outputs) > 1 {
		return fmt.Errorf("feedback corrects the probability of one binary label, and the model has %d outputs", len(head.Outputs))
	}
	if kind := head.Outputs[0].Type; kind != model.Binary {
		return fmt.Errorf("feedback corrects the probability of one binary label, and the model's task has the type %s", kind)
	}
	return nil
}

// TimeColumn returns the column with the time at which a record is scored, or "".
func TimeColumn(j *job.Job) string {
	column := j.TimeColumn()
	for _, f := range j.Spec.Data.ResolvedFields() {
		if f.Part != "" { // a small model may have lost its clock
			column = cmp.Or(column, f.Column)
		}
	}
	return column
}

// Fields has the places of those fields of a model whose values get effects.
type Fields []int

// fieldsMax bounds Fields, because the cost of a fit grows with their square.
const fieldsMax = 31

// FieldsOf chooses the fields that have one value in a record: first the categories, and then the numbers with bins.
func FieldsOf(d job.Data, trained []checkpoint.Field) Fields {
	all := d.ResolvedFields()
	var categories, numbers Fields
	for i, f := range all {
		several := slices.ContainsFunc(trained, func(t checkpoint.Field) bool { return t.Name == f.Name && t.Several })
		repeats := len(f.Cross) == 1 && slices.ContainsFunc(all, func(of job.Field) bool { return of.Name == f.Cross[0] && !of.Unused })
		switch {
		case repeats, f.Unused, f.Clock, f.ScoringValue != "":
		case len(f.Edges) > 1, f.Transform == "bucket":
			numbers = append(numbers, i)
		case f.Crossed(), f.Type == "categorical" && !several && f.Separator+f.Sequence == "":
			categories = append(categories, i)
		}
	}
	chosen := append(categories, numbers...)
	return chosen[:min(len(chosen), fieldsMax)]
}

// Width is how many keys a record has: one for each field, and one that all records share.
func (f Fields) Width() int { return len(f) + 1 }

// keyOf tells the values of fields apart that share their keys. The result is never 0, and its high bits are evenly spread.
func keyOf(field int, key shard.Key) shard.Key {
	const golden = 0x9e3779b97f4a7c15
	return (key+shard.Key(field))*golden | 1
}

// Keys appends those of all records of a batch. A value has a key even if the model has no row for it.
func (f Fields) Keys(dst []shard.Key, b *dataset.Batch) []shard.Key {
	for record := range b.N {
		offsets := b.Offsets[record*b.Fields:]
		for _, field := range f {
			var key shard.Key
			if at := offsets[field]; at < offsets[field+1] {
				key = b.Keys[at]
			}
			dst = append(dst, keyOf(field, key))
		}
		dst = append(dst, keyOf(-1, 0))
	}
	return dst
}
