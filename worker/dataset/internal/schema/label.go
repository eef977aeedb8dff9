package schema

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
)

// PositiveLabel says which labels are 1 (job.Data.PositiveLabel).
type PositiveLabel struct {
	Text string
	// Bound is the condition that the setting spells, such as >= 4, or nil. It applies to labels that are numbers,
	// which Number reads.
	Bound  func(x float64) bool
	Number Field
	// Key is that of the setting as a text. It applies to all other labels, which Field reads.
	Key   shard.Key
	Field Field
}

// newPositiveLabel parses the setting.
func newPositiveLabel(text string, n *normal.Normalizer) (*PositiveLabel, error) {
	p := &PositiveLabel{Text: text, Bound: Condition(text), Field: Field{Name: "label", Hash: shard.NewHasher("label"), ValuesMax: 1, Col: -1}}
	p.Number = p.Field
	p.Number.Numeric = true
	if literal, ok := strings.CutPrefix(strings.TrimSpace(text), "="); ok && Condition(literal) != nil {
		text = strings.TrimSpace(literal)
	}
	v := n.Value(new([]byte), []byte(text))
	if len(v) == 0 {
		return nil, &fault.InputError{Msg: fmt.Sprintf("data.positive_label is %q, which means that a label is missing", text)}
	}
	p.Key = p.Field.Hash.Bytes(v)
	return p, nil
}

// Condition returns the test that a text such as ">= 4" spells, or nil.
func Condition(text string) func(x float64) bool {
	for _, op := range []struct {
		sign  string
		holds func(x, y float64) bool
	}{
		{">=", func(x, y float64) bool { return x >= y }},
		{"<=", func(x, y float64) bool { return x <= y }},
		{">", func(x, y float64) bool { return x > y }},
		{"<", func(x, y float64) bool { return x < y }},
	} {
		if number, ok := strings.CutPrefix(strings.TrimSpace(text), op.sign); ok {
			if y, err := decimal.Declared(strings.TrimSpace(number), 64); err == nil {
				return func(x float64) bool { return op.holds(x, y) }
			}
		}
	}
	return nil
}

// Remedy says how to write a condition that is meant as a text.
func (p *PositiveLabel) Remedy() string {
	return fmt.Sprintf("if data.positive_label is a text and no condition, write it as %q", "= "+strings.TrimSpace(p.Text))
}
