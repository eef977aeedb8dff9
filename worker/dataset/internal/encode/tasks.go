package encode

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

var missing = float32(math.NaN())

// helper returns the i-th of the encoders that each read the column of one task or dense input. They keep their own
// dictionaries, and take a missing label for no fault.
func (e *Encoder) helper(i int) *Encoder {
	for len(e.helpers) <= i {
		e.helpers = append(e.helpers, New(&schema.Schema{Normal: e.Schema.Normal, DateOrder: e.Schema.DateOrder, Scoring: true}))
	}
	h := e.helpers[i]
	h.Faults, h.Events = h.Faults[:0], h.Events[:0]
	return h
}

// encodeTasks fills e.Targets. e.Labels get those of the first task if it is binary, for sampling and shuffling.
func (e *Encoder) encodeTasks(rec arrow.Record) error {
	tasks, rows := e.Schema.Tasks, len(e.Labels)
	e.Targets = slices.Grow(e.Targets[:0], rows*len(tasks))[:rows*len(tasks)]
	for k := range tasks {
		t, h := &tasks[k], e.helper(k)
		h.Schema.Normal = t.Normal
		label, err := h.taskLabels(t, rec)
		if t.Lacking && e.Schema.Retrieval {
			label = func(int) float32 { return 1 }
		}
		if err != nil {
			return fmt.Errorf("column %q of task %s: %w", t.Column, t.Name, err)
		}
		for r := range rows {
			y := e.Targets[r*len(tasks):]
			if y[k] = label(r); t.Given >= 0 && y[t.Given] == 0 && !t.Lacking {
				if y[k] == 1 {
					h.Fault(r, 0, "the label is 1 although that of %s is 0, which the setting given rules out", tasks[t.Given].Name)
				}
				y[k] = 0 // logs often have no value there
			}
		}
		for _, f := range h.Faults {
			if e.Schema.Scoring && len(t.Classes) > 0 {
				e.event(f.Row, k, fault.OddClass, 1)
				continue
			}
			e.Fault(f.Row, 1+t.Col, "task %s: %s", t.Name, strings.ReplaceAll(f.Msg, "data.positive_label", "its positive_label"))
		}
	}
	for r := range e.Labels {
		e.Labels[r] = block.LabelNone
		if y := e.Targets[r*len(tasks)]; tasks[0].Binary && y == y {
			e.Labels[r] = uint8(y)
		}
	}
	return nil
}

// taskLabels reads the column of a task, and returns what tells the label of a row.
func (e *Encoder) taskLabels(t *schema.Task, rec arrow.Record) (func(row int) float32, error) {
	if t.Lacking {
		return func(int) float32 { return missing }, nil
	}
	a := rec.Column(1 + t.Col)
	if _, list := a.(array.ListLike); list {
		return nil, errors.New("a record has one label, not a list")
	}
	switch {
	case t.Binary:
		e.Schema.MissingIsNegative = t.MissingIsNegative
		e.Schema.Positive, e.Labels = t.Positive, slices.Grow(e.Labels[:0], a.Len())[:a.Len()]
		return func(r int) float32 {
			if e.Labels[r] == block.LabelMinus && t.Positive == nil {
				e.Fault(r, 0, `the label is -1, which may mean no or unknown; write 0 or nothing, or set positive_label: "1"`)
			}
			return [4]float32{block.LabelPositive: 1, block.LabelNone: missing}[e.Labels[r]]
		}, e.readLabels(a)
	case t.Numeric:
		return func(r int) float32 {
			y := e.numberAt(&t.Field, r)
			if y < 0 && t.Unsigned {
				e.Fault(r, 0, "the label is %v, and only the loss squared takes negative ones", y)
			}
			return y
		}, e.EncodeField(0, &t.Field, a)
	}
	return func(r int) float32 {
		k := e.Cols[0].Keys[r]
		if class, ok := t.Classes[k]; ok {
			return float32(class)
		}
		if k != t.Hash.Missing() {
			e.Fault(r, 0, "the label %s is none of its classes; add it to them", fault.Clip(cells.Shown(a, r)))
		}
		return missing
	}, e.EncodeField(0, &t.Field, a)
}

// numberAt returns a number of the column that a helper has encoded.
func (e *Encoder) numberAt(f *schema.Field, row int) float32 {
	if c := &e.Cols[0]; c.Keys[row] != f.Hash.Missing() {
		return c.Weight(row)
	}
	return missing
}
