package encode

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// TextKey returns the key of a text in a row, spelled as the field had such values in training.
func (e *Encoder) TextKey(row int, f *schema.Field, v []byte) shard.Key {
	return e.normalKey(row, f, e.idText(row, f, v))
}

// normalKey is TextKey for a text in its normal form.
func (e *Encoder) normalKey(row int, f *schema.Field, v []byte) shard.Key {
	if len(v) == 0 {
		return f.Hash.Missing()
	}
	if f.Speller != nil {
		e.checkDays(row, f, v)
		var err error
		if v, err = f.Speller.Spell(&e.spelled, v); err != nil {
			e.Fault(row, 1+f.Col, "%v", err)
		}
	}
	return f.Hash.Bytes(v)
}

// encodeSpelled encodes one value per row by way of its text, whatever the type of the column.
func (e *Encoder) encodeSpelled(f *schema.Field, c *Column, a arrow.Array) error {
	text := cells.AnyText(a)
	if text == nil {
		return cells.Unsupported(a)
	}
	exact := arrow.IsDecimal(a.DataType().ID()) // although its texts look like those of floats
	var buf []byte
	for r := range c.Keys {
		buf = text(buf[:0], r)
		if exact {
			c.Keys[r] = e.normalKey(r, f, e.Schema.Normal.Value(&e.text, buf))
		} else {
			c.Keys[r] = e.TextKey(r, f, buf)
		}
	}
	return nil
}

// AddBracketed adds the values in a row's text to a column: those of a list such as [a, b], or else the text itself.
func (e *Encoder) AddBracketed(row, i int, f *schema.Field, c *Column, text string) {
	list, ok := spelling.ParseList(text)
	if !ok {
		list.Items = []spelling.Node{{Kind: spelling.Word, Text: text}}
		if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
			e.Fault(row, 1+f.Col, "%s is not a complete list, such as [a, b]", fault.Clip(text))
		}
	}
	e.items = e.items[:0]
	for _, item := range list.Items {
		e.items = append(e.items, e.TextKey(row, f, cells.UnsafeBytes(item.Cell())))
	}
	e.AddItems(row, i, f, c, e.items, nil)
}

// Observe adds the forms of a column's values to those of its field.
func (e *Encoder) Observe(forms *spelling.Forms, f *schema.Field, a arrow.Array) {
	if e.Schema.Normal == nil || e.Schema.Sparse || f.Separator != "" || f.TimeFormat != "" || f.Words || f.Unread || f.Unpacks() {
		return
	}
	switch a := cells.Entries(a).(type) {
	case array.ListLike:
		forms.Add(spelling.List)
		items, _ := cells.Weighted(a.ListValues())
		e.Observe(forms, f, items)
	default:
		if a.NullN() == a.Len() || forms.Has(spelling.Text) {
			return
		}
		if f.ReadsHourOrDay() && len(f.Forms) == 0 {
			e.observeZones(forms, a)
		}
		id, text := a.DataType().ID(), cells.TextOf(a) != nil
		if (f.Numeric || f.Part != "") && (text || cells.IsNumber(id)) {
			e.observeTimes(forms, f, a)
		} else if text {
			e.observeTexts(forms, a)
		} else {
			e.observeTyped(forms, f, a)
		}
	}
}

func (e *Encoder) observeTyped(forms *spelling.Forms, f *schema.Field, a arrow.Array) {
	switch t := a.DataType(); {
	case f.ReadsTimes() && (t.ID() == arrow.TIMESTAMP || t.ID() == arrow.DATE32 || t.ID() == arrow.DATE64):
		forms.Add(spelling.Time)
	case t.ID() == arrow.TIMESTAMP:
		forms.Add(spelling.Timestamp, spelling.Shortest)
	case t.ID() == arrow.DATE32 || t.ID() == arrow.DATE64:
		forms.Add(spelling.Date)
	case f.Numeric || f.Part != "": // how a number is written does not matter
		forms.Add(spelling.Text)
	case t.ID() == arrow.TIME32 || t.ID() == arrow.TIME64:
		forms.Add(spelling.Clock, spelling.Shortest)
	case t.ID() == arrow.DURATION:
		forms.Add(spelling.Duration, spelling.Number, spelling.Shortest)
	case t.ID() == arrow.BOOL:
		forms.Add(spelling.Boolean)
	case arrow.IsDecimal(t.ID()):
		forms.AddDecimals(int(t.(arrow.DecimalType).GetScale()))
	case arrow.IsFloating(t.ID()):
		forms.AddDecimals(0)
		// pandas stores ids as floats where some are missing. Encode has reported the type if it cannot be read.
		if values, _ := e.Floats(a); slices.ContainsFunc(values, func(x float64) bool { return math.Abs(x-math.Trunc(x)) > 0 }) {
			if forms.Add(spelling.Shortest); t.ID() == arrow.FLOAT32 {
				forms.Add(spelling.Float32)
			}
		}
	default:
		forms.AddDecimals(0)
	}
}

// observeTexts reads only as many values as can make a difference: for words and whole numbers, the first one.
func (e *Encoder) observeTexts(forms *spelling.Forms, a arrow.Array) {
	if _, raw := a.(*array.FixedSizeBinary); raw {
		forms.Add(spelling.Text)
		return
	}
	at, o, first := cells.TextOf(a), spelling.Observer{To: forms}, true
	for r := range a.Len() {
		if a.IsNull(r) {
			continue
		}
		v := e.Schema.Normal.Value(&e.text, at(r))
		if len(v) == 0 {
			continue
		}
		kind := o.Observe(v)
		if kind == spelling.Text || first && kind == spelling.Number && wholeNumbers(a) {
			return
		}
		first = false
	}
}

// wholeNumbers reports whether a column of text can have neither fractions nor times.
func wholeNumbers(a arrow.Array) bool {
	all, ok := a.(interface{ ValueBytes() []byte })
	return ok && !slices.ContainsFunc([]byte(".-:"), func(c byte) bool { return bytes.IndexByte(all.ValueBytes(), c) >= 0 })
}
