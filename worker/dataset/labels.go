package dataset

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
)

// What a block keeps of a label.
const (
	labelNegative = 0
	labelPositive = 1
	labelNone     = 2 // only where labels are not needed
	// labelMinus is -1 until encodeLabels returns: a data set has either 0 or -1.
	labelMinus = 3
)

// labelValues are the labels of a Batch.
var labelValues = [...]float32{labelNegative: 0, labelPositive: 1, labelNone: float32(math.NaN())}

// positiveLabel says which labels are 1 (job.Data.PositiveLabel).
type positiveLabel struct {
	text string
	// bound is of numbers, such as >= 4; nil when a text is compared.
	bound func(x float64) bool
	key   shard.Key // of the text
	field field
}

// newPositiveLabel parses the setting.
func newPositiveLabel(text string, n *normalizer) (*positiveLabel, error) {
	p := &positiveLabel{text: text, field: field{name: "label", hash: shard.NewHasher("label"), valuesMax: 1, col: -1}}
	for _, op := range []struct {
		sign  string
		bound func(x, y float64) bool
	}{
		{">=", func(x, y float64) bool { return x >= y }},
		{"<=", func(x, y float64) bool { return x <= y }},
		{">", func(x, y float64) bool { return x > y }},
		{"<", func(x, y float64) bool { return x < y }},
	} {
		number, ok := strings.CutPrefix(strings.TrimSpace(text), op.sign)
		if !ok {
			continue
		}
		y, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if err != nil {
			break // a text that begins so
		}
		p.bound = func(x float64) bool { return op.bound(x, y) }
		p.field.numeric = true
		return p, nil
	}
	v := n.value(new([]byte), []byte(text))
	if len(v) == 0 {
		return nil, &InputError{Msg: fmt.Sprintf("data.positive_label is %q, which means that a label is missing", text)}
	}
	p.key = p.field.hash.Bytes(v)
	return p, nil
}

// encodeLabels fills e.labels. By the first rules labels are exactly 0 and 1.
func (e *encoder) encodeLabels(a arrow.Array) error {
	e.zero, e.minus, e.others = -1, -1, e.others[:0]
	if e.schema.unlabelled {
		for r := range e.labels {
			e.labels[r] = labelNone
		}
		return nil
	}
	if err := e.readLabels(a); err != nil {
		return fmt.Errorf("label column %q: %w", e.schema.label, err)
	}
	e.zero, e.minus = bytes.IndexByte(e.labels, labelNegative), bytes.IndexByte(e.labels, labelMinus)
	if e.minus >= 0 {
		for r, v := range e.labels {
			if v == labelMinus {
				e.labels[r] = labelNegative
			}
		}
	}
	return nil
}

// readLabels is encodeLabels with labelMinus.
func (e *encoder) readLabels(a arrow.Array) error {
	if d, ok := a.(*array.Dictionary); ok {
		return e.readDictLabels(d)
	}
	if e.schema.positive != nil {
		return e.readPositives(e.schema.positive, a)
	}
	if at := textOf(a); at != nil {
		for r := range e.labels {
			if a.IsNull(r) {
				e.noLabel(r)
			} else {
				e.labels[r] = e.textLabel(r, at(r))
			}
		}
		return nil
	}
	values, err := e.floats(a)
	if err != nil {
		return err
	}
	for r, v := range values {
		switch {
		case v == 0:
			e.labels[r] = labelNegative
		case v == 1:
			e.labels[r] = labelPositive
		case v == -1 && e.schema.normal != nil:
			e.labels[r] = labelMinus
		case math.IsNaN(v):
			e.noLabel(r)
		default:
			e.badLabel(r, string(appendFloatText(nil, v, 64)))
		}
	}
	return nil
}

// textLabel reads the label of a row.
func (e *encoder) textLabel(r int, v []byte) uint8 {
	if len(v) == 1 && v[0]|1 == '1' {
		return v[0] - '0'
	}
	switch e.schema.normal.label(&e.text, v) {
	case "":
		e.noLabel(r)
		return labelNone
	case "0", "0.0":
		return labelNegative
	case "1", "1.0":
		return labelPositive
	case "-1":
		if e.schema.normal != nil {
			return labelMinus
		}
	}
	e.badLabel(r, clip(string(v)))
	return labelNone
}

// label returns the normal form of a label, with true as 1 and false as 0.
func (n *normalizer) label(buf *[]byte, v []byte) string {
	if n == nil {
		return string(v)
	}
	text := string(n.value(buf, v))
	if number, signed := strings.CutPrefix(text, "+"); signed {
		text = string(n.value(buf, []byte(number)))
	}
	switch text {
	case "true":
		return "1"
	case "false":
		return "0"
	}
	return text
}

// readPositives reads labels of which the job names the positive one.
func (e *encoder) readPositives(p *positiveLabel, a arrow.Array) error {
	if p.bound != nil {
		values, err := e.fieldNumbers(&p.field, a)
		for r, v := range values {
			e.labels[r] = labelNegative
			if math.IsNaN(v) {
				e.noLabel(r)
			} else if p.bound(v) {
				e.labels[r] = labelPositive
			}
		}
		return err
	}
	slot := len(e.cols) - 1
	if err := e.encodeField(slot, &p.field, a); err != nil {
		return err
	}
	missing := p.field.hash.Missing()
	for r, k := range e.cols[slot].keys {
		e.labels[r] = labelNegative
		switch k {
		case missing:
			e.noLabel(r)
		case p.key:
			e.labels[r] = labelPositive
		default:
			e.other(p, a, r)
		}
	}
	return nil
}

// othersMax is how many labels that are not the positive one an error names.
const othersMax = 5

// other remembers the first labels that are not the positive one.
func (e *encoder) other(p *positiveLabel, a arrow.Array, r int) {
	if len(e.others) < othersMax {
		for _, v := range valueTexts(&p.field, a, r) {
			e.others = addOther(e.others, clip(v))
		}
	}
}

// addOther adds a label that is not there yet.
func addOther(others []string, v string) []string {
	if len(others) >= othersMax || slices.Contains(others, v) {
		return others
	}
	return append(others, v)
}

// noLabel is for a row that has none: a fault, unless the data are only scored.
func (e *encoder) noLabel(row int) {
	e.labels[row] = labelNone
	if e.schema.scoring {
		e.event(row, len(e.cols)-1, oddUnlabelled, 1)
	} else {
		e.fault(row, 0, "the label is missing")
	}
}

func (e *encoder) badLabel(row int, got string) {
	e.labels[row] = labelNone
	remedy := ""
	if e.schema.normal != nil {
		remedy = "; data.positive_label can name another one that means 1"
	}
	e.fault(row, 0, "label is %s, want 0 or 1%s", got, remedy)
}

// readDictLabels reads the labels of the dictionary and looks them up.
func (e *encoder) readDictLabels(a *array.Dictionary) error {
	d := newEncoder(e.schema)
	d.labels = make([]uint8, a.Dictionary().Len())
	if err := d.readLabels(a.Dictionary()); err != nil {
		return err
	}
	wrong := make(map[int]string, len(d.faults))
	for _, f := range d.faults {
		wrong[f.row] = f.msg
	}
	for r := range e.labels {
		if a.IsNull(r) {
			e.noLabel(r)
			continue
		}
		i := a.GetValueIndex(r)
		e.labels[r] = d.labels[i]
		if msg, ok := wrong[i]; ok {
			e.fault(r, 0, "%s", msg)
		}
	}
	return nil
}
