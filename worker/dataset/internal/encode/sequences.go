package encode

import (
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/apache/arrow/go/v17/arrow"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// The columns of a sequence are first encoded each by itself, with a key in every place. Align then matches them up.

// NoWeights is the fault of a sequence with weights.
const NoWeights = "the events of a sequence have no weights: give a plain list"

// encodeSequence encodes a column of lists, or of texts that each have a list.
func (e *Encoder) encodeSequence(i int, f *schema.Field, c *Column, a arrow.Array) error {
	l, ok := a.(array.ListLike)
	if !ok || a.Len() == 0 {
		for r := range a.Len() {
			e.AddEvents(r, f, c, cells.Shown(a, r))
		}
		return nil
	}
	keys, weights, first, err := e.listElements(i, f, l)
	if err != nil {
		return err
	}
	for r := range l.Len() {
		if lo, hi := l.ValueOffsets(r); l.IsValid(r) {
			c.Keys = append(c.Keys, keys[lo-first:hi-first]...)
			if weights != nil && slices.ContainsFunc(weights[lo-first:hi-first], func(w float64) bool { return w != 1 && w == w }) {
				e.Fault(r, 1+f.Col, NoWeights)
			}
		}
		c.EndRow()
	}
	return nil
}

// EndRow ends a row of a sequence.
func (c *Column) EndRow() { c.Ends = append(c.Ends, int32(len(c.Keys))) }

// SplitEvents returns the events in a text: those of a list such as [a, b], or else those between the separators.
func SplitEvents(text, separator string) (events []string, ok bool) {
	switch text = strings.TrimSpace(text); {
	case text == "":
		return nil, true
	case text[0] == '[':
		list, ok := spelling.ParseList(text)
		return list.Texts(), ok
	case separator == "":
		return []string{text}, true
	}
	return strings.Split(text, separator), true
}

// AddEvents adds a row with the events in a text.
func (e *Encoder) AddEvents(row int, f *schema.Field, c *Column, text string) {
	events, ok := SplitEvents(text, f.Separator)
	if !ok {
		e.Fault(row, 1+f.Col, "%s is not a complete list, such as [a, b]", fault.Clip(text))
	}
	for _, event := range events {
		k := f.Hash.Missing()
		if v := cells.UnsafeBytes(event); !f.Numeric {
			k = e.TextKey(row, f, v)
		} else if len(e.Schema.Normal.Value(&e.text, v)) > 0 {
			k, _ = e.Number(row, f, e.TextNumber(row, f, v))
		}
		c.Keys = append(c.Keys, k)
	}
	c.EndRow()
}

// Align brings the columns of all sequences into the form that package embedding describes. An event whose first field is
// missing or its Padding is dropped. A column with a single row has it for all rows.
func (e *Encoder) Align() {
	for _, fields := range e.Schema.Sequences {
		rows := 0
		for _, i := range fields {
			rows = max(rows, len(e.Cols[i].Ends))
		}
		for _, i := range slices.Backward(fields) { // the first one tells the padding, so it changes last
			e.aligned = Column{Keys: e.aligned.Keys[:0], Weights: e.aligned.Weights[:0], Ends: e.aligned.Ends[:0]}
			for r := range rows {
				e.alignRow(&e.aligned, r, i, fields[0])
			}
			e.Cols[i], e.aligned = e.aligned, e.Cols[i]
		}
	}
}

func (c *Column) events(row int) []shard.Key {
	lo, hi := c.Span(min(row, len(c.Ends)-1))
	return c.Keys[lo:hi]
}

// alignRow adds a row of field i to a column.
func (e *Encoder) alignRow(to *Column, row, i, first int) {
	f, lead := &e.Schema.Fields[i], &e.Schema.Fields[first]
	own, places, from := e.Cols[i].events(row), e.Cols[first].events(row), len(to.Keys)
	missing, padding := f.Hash.Missing(), lead.Hash.Missing()
	if len(own) != len(places) {
		if CountOf(own, missing) < len(own) {
			e.Fault(row, 1+f.Col, "%s has %d events and %s has %d, but they lie side by side: keep the place of a missing value with null", f.Column, len(own), lead.Column, len(places))
		}
		own = slices.Repeat([]shard.Key{missing}, len(places))
	}
	for j, k := range places {
		if k != padding && k != lead.Padding {
			to.Keys = append(to.Keys, own[j])
		}
	}
	to.Keys = slices.Delete(to.Keys, from, max(from, len(to.Keys)-f.ValuesMax))
	weight := float32(1)
	if n := len(to.Keys) - from; n == 0 {
		to.Keys, weight = append(to.Keys, missing), 0
	} else if !f.Sum {
		weight /= float32(n)
	}
	for len(to.Weights) < len(to.Keys) {
		to.Weights = append(to.Weights, weight)
	}
	to.EndRow()
}

// noteLeaks notes the rows whose history ends with their own candidate.
func (e *Encoder) noteLeaks() {
	for _, fields := range e.Schema.Sequences {
		f := &e.Schema.Fields[fields[0]]
		candidate := slices.IndexFunc(e.Schema.Fields, func(other schema.Field) bool { return !other.Sequence && other.Hash == f.Hash })
		if candidate < 0 {
			continue
		}
		c, history := &e.Cols[candidate], &e.Cols[fields[0]]
		c.WriteOut()
		for r, label := range e.Labels {
			kind := fault.OddLeak
			if label == block.LabelNegative {
				kind = fault.OddEcho
			}
			if at, _ := c.Span(r); c.Keys[at] == history.Keys[history.Ends[r]-1] && c.Keys[at] != f.Hash.Missing() {
				e.event(r, fields[0], kind, 1)
			}
		}
	}
}
