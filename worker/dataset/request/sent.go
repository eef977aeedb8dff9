package request

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Sent are the values of a request as they were sent, which Values keeps when it is told to.
type Sent struct {
	// Request is the name that the client gave the request, if any.
	Request string
	// Arm is the part of a server's split that the user belongs to, if any.
	Arm string
	// Head names the predictions; nil: there is one for each record.
	Head    *model.Head
	schema  *schema.Schema
	names   []string
	kinds   []ColumnKind
	logged  []job.LoggedColumn
	columns []sentColumn
	text    []byte
	items   int
	// only says which columns are kept, and is nil if all are.
	only []bool
}

// sentColumn are the values of a column.
type sentColumn struct {
	several bool // a record has several values, or a weighted one
	items   []Value
	weights []float64 // by item, where the shape has them
	records []sentRecord
}

// sentRecord is the end of a record's items, and how they were sent.
type sentRecord struct {
	end   int
	shape sentShape
}

// sentShape is how the value of a record was sent.
type sentShape int

const (
	sentOne      sentShape = iota // one value, or none
	sentList                      // several
	sentWeighted                  // several with weights
)

// Keep keeps all values to come until Reset, also as they are sent.
func (v *Values) Keep() {
	v.sent = &Sent{schema: v.e.Schema, names: v.names, kinds: v.kinds, logged: v.logged, columns: make([]sentColumn, len(v.readers))}
}

// KeepAlso is Keep for one more column, whose Text is wanted. Without Keep, the result cannot be written to a file. The column may be -1.
func (v *Values) KeepAlso(column int) {
	if v.sent == nil {
		v.keepNothing()
	}
	if v.sent.only != nil && column >= 0 {
		v.sent.only[column] = true
	}
}

// keepNothing begins a Sent without any kept column. No log holds such a one, so the next request uses its memory again.
func (v *Values) keepNothing() {
	if v.partial == nil {
		v.Keep()
		v.partial = v.sent
		v.partial.only = make([]bool, len(v.readers))
	}
	s := v.partial
	for i, c := range s.columns {
		s.columns[i] = sentColumn{items: c.items[:0], weights: c.weights[:0], records: c.records[:0]}
	}
	clear(s.only)
	s.Request, s.Arm, s.text, s.items = "", "", s.text[:0], 0
	v.sent = s
}

func (v *Values) keeps(column int) bool {
	return v.sent != nil && (v.sent.only == nil || v.sent.only[column])
}

// Text returns a record's value of a kept column as a file would have it, and several values as JSON. A missing one is empty.
func (s *Sent) Text(column, record int) string {
	c := &s.columns[column]
	if len(c.records) > 1 && record >= len(c.records) { // the request is too large to keep
		return ""
	}
	items, weights, shape := c.record(record)
	var texts []string
	weighted := map[string]float64{}
	for i, x := range items {
		text, _ := x.appendText(nil)
		texts = append(texts, string(text))
		if shape == sentWeighted && !math.IsNaN(weights[i]) {
			weighted[string(text)] += weights[i]
		}
	}
	var several any = texts
	if shape == sentWeighted {
		several = weighted
	} else if len(texts) <= 1 {
		return strings.Join(texts, "")
	}
	text, _ := json.Marshal(several) // reading has refused infinite weights
	return string(text)
}

// view is Text without a copy where the value is one text. The result is valid until Reset.
func (s *Sent) view(column, record int) string {
	if items, _, shape := s.columns[column].record(record); shape == sentOne && len(items) == 1 && items[0].kind == valueText {
		return cells.UnsafeString(items[0].text)
	}
	return s.Text(column, record)
}

// Sent returns what was kept, or nil. After Keep, nothing changes it any more once Reset is called.
func (v *Values) Sent() *Sent { return v.sent }

// Bytes is about the memory that the values take, or more than SentBytesMax.
func (s *Sent) Bytes() int64 { return int64(len(s.text)) + 64*int64(s.items) }

// SentBytesMax bounds it: of a request that takes more, not all is kept.
const SentBytesMax = 64 << 20

// Irregular reports whether a text column has several values in a record, or a weighted one. Such a request does not fit
// the usual schema of its model's log.
func (s *Sent) Irregular() bool {
	for i, c := range s.columns {
		if c.several && s.kindOf(i) == TextColumn {
			return true
		}
	}
	return false
}

// removed finds a column among those that the model has lost, and returns nil for any other.
func (s *Sent) removed(column int) *job.LoggedColumn {
	at := slices.IndexFunc(s.logged, func(c job.LoggedColumn) bool { return c.Name == s.names[column] })
	if at < 0 || s.kinds[column] != ExtraColumn {
		return nil
	}
	return &s.logged[at]
}

// kindOf returns how a column is logged. One that the model has lost keeps its lists.
func (s *Sent) kindOf(column int) ColumnKind {
	switch c := s.removed(column); {
	case c == nil:
		return s.kinds[column]
	case c.Separator != "":
		return ListColumn
	}
	return TextColumn
}

// add adds the items of a record.
func (s *Sent) add(column int, shape sentShape, items []Value, weights []float64) {
	if s.items += len(items); s.Bytes() > SentBytesMax {
		return
	}
	c := &s.columns[column]
	c.several = c.several || len(items) > 1 || slices.ContainsFunc(weights, func(w float64) bool { return w != 1 })
	for i, x := range items {
		from := len(s.text)
		s.text = append(s.text, x.text...)
		x.text = s.text[from:len(s.text):len(s.text)]
		w := 1.0
		if weights != nil {
			w = weights[i]
		}
		c.items, c.weights = append(c.items, x), append(c.weights, w)
	}
	c.records = append(c.records, sentRecord{len(c.items), shape})
}

// record returns the items of a record; a column with one record has it for all.
func (c *sentColumn) record(r int) (items []Value, weights []float64, shape sentShape) {
	if len(c.records) == 0 {
		return nil, nil, sentOne
	}
	if len(c.records) == 1 {
		r = 0
	}
	from, to := 0, c.records[r]
	if r > 0 {
		from = c.records[r-1].end
	}
	return c.items[from:to.end], c.weights[from:to.end], to.shape
}

// appendText appends the text that stands for the value in a file; ok is false for a missing one.
func (x Value) appendText(dst []byte) (text []byte, ok bool) {
	switch x.kind {
	case valueText:
		return append(dst, x.text...), true
	case valueInt:
		return strconv.AppendInt(dst, x.int, 10), true
	case valueUint:
		return strconv.AppendUint(dst, uint64(x.int), 10), true
	case valueFloat:
		return normal.AppendFloatText(dst, x.float, x.bits), !math.IsNaN(x.float)
	case valueBool:
		return strconv.AppendBool(dst, x.int != 0), true
	}
	return dst, false
}
