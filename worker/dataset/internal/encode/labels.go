package encode

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// encodeLabels fills e.labels. By the first rules labels are exactly 0 and 1.
func (e *Encoder) encodeLabels(rec arrow.Record) error {
	e.Zero, e.Minus, e.Others = -1, -1, e.Others[:0]
	if len(e.Schema.Tasks) > 0 {
		return e.encodeTasks(rec)
	}
	if e.Schema.Unlabelled {
		for r := range e.Labels {
			e.Labels[r] = block.LabelNone
		}
		return nil
	}
	if err := e.readLabels(rec.Column(0)); err != nil {
		return fmt.Errorf("label column %q: %w", e.Schema.Label, err)
	}
	e.Zero, e.Minus = bytes.IndexByte(e.Labels, block.LabelNegative), bytes.IndexByte(e.Labels, block.LabelMinus)
	if e.Minus >= 0 {
		for r, v := range e.Labels {
			if v == block.LabelMinus {
				e.Labels[r] = block.LabelNegative
			}
		}
	}
	return nil
}

// Positives reads labels that are in no file. Faults then has the bad ones, in their order.
func (e *Encoder) Positives(texts []string) ([]bool, error) {
	column := array.NewStringBuilder(memory.DefaultAllocator)
	column.AppendValues(texts, nil)
	e.Labels = make([]uint8, len(texts))
	err := e.readLabels(column.NewArray())
	slices.SortStableFunc(e.Faults, func(a, b fault.Record) int { return a.Row - b.Row })
	positive := make([]bool, len(texts))
	for r, label := range e.Labels {
		positive[r] = label == block.LabelPositive
	}
	return positive, err
}

// readLabels is encodeLabels with LabelMinus.
func (e *Encoder) readLabels(a arrow.Array) error {
	if d, ok := a.(*array.Dictionary); ok {
		return e.readDictLabels(d)
	}
	if e.Schema.Positive != nil {
		return e.readPositives(e.Schema.Positive, a)
	}
	if at := cells.TextOf(a); at != nil {
		for r := range e.Labels {
			if a.IsNull(r) {
				e.noLabel(r)
			} else {
				e.Labels[r] = e.textLabel(r, at(r))
			}
		}
		return nil
	}
	values, err := e.Floats(a)
	if err != nil {
		return err
	}
	for r, v := range values {
		switch {
		case v == 0:
			e.Labels[r] = block.LabelNegative
		case v == 1:
			e.Labels[r] = block.LabelPositive
		case v == -1 && e.Schema.Normal != nil:
			e.Labels[r] = block.LabelMinus
		case math.IsNaN(v):
			e.noLabel(r)
		default:
			e.badLabel(r, string(normal.AppendFloatText(nil, v, 64)))
		}
	}
	return nil
}

// textLabel reads the label of a row.
func (e *Encoder) textLabel(r int, v []byte) uint8 {
	if len(v) == 1 && v[0]|1 == '1' {
		return v[0] - '0'
	}
	switch e.Schema.Normal.Label(&e.text, v) {
	case "":
		e.noLabel(r)
		return e.Labels[r]
	case "0", "0.0":
		return block.LabelNegative
	case "1", "1.0":
		return block.LabelPositive
	case "-1":
		if e.Schema.Normal != nil {
			return block.LabelMinus
		}
	}
	e.badLabel(r, fault.Clip(string(v)))
	return block.LabelNone
}

// readPositives reads labels of which the job names the positive one. A setting such as "<30" is a condition where
// there are numbers, and a text where there are none. The negatives are then LabelMinus, so that data of both kinds are refused.
func (e *Encoder) readPositives(p *schema.PositiveLabel, a arrow.Array) error {
	negative := uint8(block.LabelNegative)
	if p.Bound != nil {
		faults := len(e.Faults)
		values, err := e.fieldNumbers(&p.Number, a)
		if err != nil {
			return err
		}
		if cells.TextOf(a) == nil || slices.ContainsFunc(values, func(v float64) bool { return !math.IsNaN(v) }) {
			for i := faults; i < len(e.Faults) && cells.TextOf(a) != nil; i++ {
				e.Faults[i].Msg += "; " + p.Remedy()
			}
			for r, v := range values {
				e.Labels[r] = block.LabelNegative
				if math.IsNaN(v) {
					e.noLabel(r)
				} else if p.Bound(v) {
					e.Labels[r] = block.LabelPositive
				}
			}
			return nil
		}
		e.Faults, negative = e.Faults[:faults], block.LabelMinus
	}
	slot := len(e.Cols) - 1
	if err := e.EncodeField(slot, &p.Field, a); err != nil {
		return err
	}
	missing := p.Field.Hash.Missing()
	for r, k := range e.Cols[slot].Keys {
		e.Labels[r] = negative
		switch k {
		case missing:
			e.noLabel(r)
		case p.Key:
			e.Labels[r] = block.LabelPositive
		default:
			e.other(p, a, r)
		}
	}
	return nil
}

// othersMax is how many labels that are not the positive one an error names.
const othersMax = 5

// other remembers the first labels that are not the positive one.
func (e *Encoder) other(p *schema.PositiveLabel, a arrow.Array, r int) {
	if len(e.Others) < othersMax {
		for _, v := range ValueTexts(&p.Field, a, r) {
			e.Others = AddOther(e.Others, fault.Clip(v))
		}
	}
}

// AddOther adds a label that is not there yet.
func AddOther(others []string, v string) []string {
	if len(others) >= othersMax || slices.Contains(others, v) {
		return others
	}
	return append(others, v)
}

const missingLabel = "the label is missing; to skip such records, set data.max_bad_records; if they are negatives, list the column in data.missing_is_negative"

// noLabel is for a row that has none: a fault, unless that means a negative or the data are only scored.
func (e *Encoder) noLabel(row int) {
	if e.Schema.MissingIsNegative {
		e.Labels[row] = block.LabelNegative
		return
	}
	e.Labels[row] = block.LabelNone
	if e.Schema.Scoring {
		e.event(row, len(e.Cols)-1, fault.OddUnlabelled, 1)
	} else {
		e.Fault(row, 0, missingLabel)
	}
}

func (e *Encoder) badLabel(row int, got string) {
	e.Labels[row] = block.LabelNone
	remedy := ""
	if e.Schema.Normal != nil {
		remedy = "; data.positive_label can name another one that means 1"
	}
	e.Fault(row, 0, "label is %s, want 0 or 1%s", got, remedy)
}

// readDictLabels reads the labels of the dictionary and looks them up.
func (e *Encoder) readDictLabels(a *array.Dictionary) error {
	d := New(e.Schema)
	d.Labels = make([]uint8, a.Dictionary().Len())
	if err := d.readLabels(a.Dictionary()); err != nil {
		return err
	}
	wrong := make(map[int]string, len(d.Faults))
	for _, f := range d.Faults {
		wrong[f.Row] = f.Msg
	}
	for r := range e.Labels {
		if a.IsNull(r) {
			e.noLabel(r)
			continue
		}
		i := a.GetValueIndex(r)
		e.Labels[r] = d.Labels[i]
		if msg, ok := wrong[i]; ok {
			e.Fault(r, 0, "%s", msg)
		}
	}
	return nil
}
