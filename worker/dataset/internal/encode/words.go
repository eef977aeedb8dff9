package encode

import (
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

// encodeWords encodes a text field. Numbers count as their text, and a list as its texts one after the other.
func (e *Encoder) encodeWords(i int, f *schema.Field, c *Column, a arrow.Array) {
	c.weighed(0)
	at := cells.TextOf(a)
	for r := range a.Len() {
		from := len(c.Keys)
		switch {
		case a.IsNull(r):
		case at != nil:
			e.AddWords(r, i, f, c, cells.UnsafeString(at(r)))
		default:
			e.AddWords(r, i, f, c, strings.Join(ValueTexts(&schema.Field{}, a, r), " "))
		}
		c.Finish(f, from)
	}
	c.room = c.Weights
	c.settle()
}

// textBytesMax is the limit of a line in a text file, which the cells of other formats must keep too.
const textBytesMax = 1 << 20

// AddWords adds the words of a row's text to a column.
func (e *Encoder) AddWords(row, i int, f *schema.Field, c *Column, text string) {
	if len(text) > textBytesMax {
		e.Fault(row, 1+f.Col, "field %q has a text of %d bytes, and the limit is %d: shorten it", f.Name, len(text), textBytesMax)
		return
	}
	// A text that is a number has one spelling in all formats, and one that marks a missing value has no words.
	if normal := e.Schema.Normal.Value(&e.text, cells.UnsafeBytes(text)); len(normal) == 0 || tokens.IsASCII(text) {
		text = cells.UnsafeString(normal)
	}
	e.items = e.items[:0]
	SetTerms(&e.terms, f, text)
	for _, term := range e.terms.Texts {
		e.items = append(e.items, f.Hash.String(term))
	}
	e.AddItems(row, i, f, c, e.items, e.terms.Weights)
}

// SetTerms sets t to the values that a field makes of a text. The weights are nil if all are 1.
func SetTerms(t *tokens.Terms, f *schema.Field, text string) {
	if f.Rarity != nil {
		f.Rarity.Weigh(t, text)
		return
	}
	t.Texts = slices.AppendSeq(t.Texts[:0], tokens.Of(text))
	t.Weights = nil
}
