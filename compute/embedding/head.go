package embedding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Head gives the frequent values of a field a second row, which is added to their first. So the parts of a field can differ
// in width and bits, and the rare values can share rows.
type Head struct {
	// MinCount is how often a value must occur to get the row; until then it reads a common one.
	MinCount int64 `json:"min_count,omitempty"`
	// Width is that of the rows (default: the embedding's), Precision their format (default f32).
	Width     int    `json:"width,omitempty"`
	Precision string `json:"precision,omitempty"`
}

// HeadOf returns the head of a field, nil for none.
func (s Spec) HeadOf(field string) *Head { return s.of(field).Head }

// check reports a fault of a head, which may be nil, below a path of the Spec.
func (h *Head) check(path string) error {
	if h != nil && h.Precision != "" && !slices.Contains(Precisions(), h.Precision) {
		return fmt.Errorf("%shead: precision %q is not accepted: one of %s", path, h.Precision, strings.Join(Precisions(), ", "))
	}
	return nil
}

// withHead adds the part of a field's head, if it has one, behind its others.
func (b *builder) withHead(f FieldName, parts []Part) ([]Part, error) {
	h, dim := b.spec.HeadOf(f.Name), b.dim()
	if h == nil {
		return parts, nil
	}
	width, name := cmp.Or(h.Width, dim), "head"
	if width > dim || dim == 0 {
		return nil, fmt.Errorf("head: %d dimensions for field %s, the model's embeddings have %d", width, f.Name, dim)
	}
	if b.spec.Tables == PerField {
		name = f.Name + ".head"
	}
	if width != dim {
		name = fmt.Sprintf("%s.%d", name, width)
	}
	_, taken := b.named[name]
	t := b.table(name, width, onlyEmbedding)
	if taken && !b.plan.Tables[t].Head {
		return nil, fmt.Errorf("head: its table would be called %s, like that of a field: give that field another name", name)
	}
	b.plan.Tables[t].Head, b.plan.Tables[t].Precision = true, cmp.Or(h.Precision, F32)
	head := []Part{b.part(t, Key{}, 0)}
	f.MinCount = max(1, h.MinCount)
	b.comeAndGo(f, head)
	return append(parts, head...), nil
}
