package encode

import (
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

// encodeWords encodes a text field. Numbers count as their text, and a list as its texts one after the other.
func (e *Encoder) encodeWords(i int, f *schema.Field, c *Column, a arrow.Array) {
	c.Weights = make([]float32, 0, a.Len())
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
	for word := range tokens.Of(text) {
		e.items = append(e.items, f.Hash.String(word))
	}
	e.AddItems(row, i, f, c, e.items, nil)
}
