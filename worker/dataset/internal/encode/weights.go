package encode

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// weightless reports whether training leaves out a row because its weight is 0.
func (e *Encoder) weightless(row int) bool {
	return len(e.samples) > 0 && e.samples[row] == 0 && e.Schema.Rules >= job.RulesRecords
}

// encodeWeightAndGroup fills the weights and the groups of the samples.
func (e *Encoder) encodeWeightAndGroup(rec arrow.Record) error {
	e.samples = e.samples[:0]
	if f := e.Schema.Weight; f != nil {
		before := len(e.Faults)
		if err := e.encodeSamples(f, rec.Column(1+f.Col)); err != nil {
			return fmt.Errorf("column %q of the weights: %w", f.Column, err)
		}
		if e.Schema.Scoring { // a prediction needs no weight
			for _, bad := range e.Faults[before:] {
				e.samples[bad.Row] = 0
			}
			for r := range e.samples {
				if e.samples[r] == 0 {
					e.event(r, len(e.Cols)-1, fault.OddWeightless, 1)
				}
			}
			e.Faults = e.Faults[:before]
		}
	}
	if f := e.Schema.Group; f != nil {
		if _, list := rec.Column(1 + f.Col).(array.ListLike); list {
			return fmt.Errorf("column %q of the groups: a sample has one group, not a list", f.Column)
		}
		if err := e.EncodeField(len(e.Schema.Fields), f, rec.Column(1+f.Col)); err != nil {
			return fmt.Errorf("column %q of the groups: %w", f.Column, err)
		}
	}
	return nil
}

// encodeSamples reads the weights of the samples: finite and not negative.
func (e *Encoder) encodeSamples(f *schema.Field, a arrow.Array) error {
	if d, ok := a.(*array.Dictionary); ok {
		return e.encodeDictSamples(f, d)
	}
	values, err := e.fieldNumbers(f, a)
	if err != nil {
		return err
	}
	e.samples = slices.Grow(e.samples, len(values))[:len(values)]
	most := 1e30
	if e.Schema.Rules < job.RulesRecords { // they multiply the gradients
		most = 1 << 20
	}
	for r, v := range values {
		e.samples[r] = float32(v)
		switch {
		case math.IsNaN(v):
			e.Fault(r, 1+f.Col, "the weight is missing")
		case v < 0 || v > most:
			e.Fault(r, 1+f.Col, "weight %v is not in [0, %.7g]", v, most)
		}
	}
	return nil
}

// encodeDictSamples reads the weights of the dictionary and looks them up.
func (e *Encoder) encodeDictSamples(f *schema.Field, a *array.Dictionary) error {
	d := New(e.Schema)
	if err := d.encodeSamples(f, a.Dictionary()); err != nil {
		return err
	}
	wrong := make(map[int]string, len(d.Faults))
	for _, ft := range d.Faults {
		wrong[ft.Row] = ft.Msg
	}
	for r := range a.Len() {
		w := float32(0)
		if a.IsNull(r) {
			e.Fault(r, 1+f.Col, "the weight is missing")
		} else if i := a.GetValueIndex(r); wrong[i] != "" {
			e.Fault(r, 1+f.Col, "%s", wrong[i])
		} else {
			w = d.samples[i]
		}
		e.samples = append(e.samples, w)
	}
	return nil
}

// thin says which negatives of a unit are kept. Whether a row stays depends on
// its place in the data alone, so every worker keeps the same ones.
type thin struct {
	share  float64 // that is left out
	stream uint64
	row    uint64 // of the unit, the next one
}

// newThin returns the thinning of a split's unit.
func newThin(s *schema.Schema, split string, unit int) thin {
	if split != "train" {
		return thin{}
	}
	return thin{share: 1 - s.Negatives, stream: random.Stream(0, random.Negatives, uint64(unit), 0, 0)}
}

// drop marks the negatives that are not kept as rows to leave out.
func (e *Encoder) drop() {
	if e.thin.share == 0 {
		return
	}
	for r, label := range e.Labels {
		if label == 0 && random.Unit64(random.Word(e.thin.stream, e.thin.row+uint64(r))) < e.thin.share {
			e.Bad[r] = true
		}
	}
	e.thin.row += uint64(len(e.Labels))
}
