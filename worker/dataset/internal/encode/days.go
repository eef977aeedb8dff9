package encode

import (
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Seconds returns a row's number as Speller.Seconds does, and refuses a day number if the field had dates in training.
func (e *Encoder) Seconds(row int, f *schema.Field, x float64) float64 {
	if f.Dated && e.isDayNumber(x) {
		e.Fault(row, 1+f.Col, "field %q had dates in training, but %v looks like a spreadsheet's day number: %s", f.Name, x, spelling.DaysRemedy)
	}
	return f.Speller.Seconds(x)
}

func (e *Encoder) isDayNumber(x float64) bool {
	return spelling.IsDayNumber(x) && !e.Schema.Normal.Absent(x)
}

// checkDays is Seconds for a text, of which only the refusal is wanted.
func (e *Encoder) checkDays(row int, f *schema.Field, v []byte) {
	if f.Dated {
		e.Seconds(row, f, fiveDigits(v))
	}
}

// fiveDigits returns the number in a text that has as many digits as a day number, and else 0.
func fiveDigits(v []byte) (x float64) {
	if len(v) == 5 || len(v) > 5 && v[5] == '.' {
		x, _ = decimal.Declared(cells.UnsafeString(v), 64)
	}
	return x
}

// countMin is in 1973. Smaller counts of seconds begin at midnight or at the start of a log, not in 1970.
const countMin = 1e8

// observeTimes is Observe for the texts or numbers of a numeric field or a part of a time. Any value may be a day number.
// The first other one tells whether the column has dates.
func (e *Encoder) observeTimes(forms *spelling.Forms, f *schema.Field, a arrow.Array) {
	at := cells.TextOf(a)
	if at == nil {
		values, _ := e.Floats(a) // Encode has reported the type if it cannot be read
		if i := slices.IndexFunc(values, func(x float64) bool { return !math.IsNaN(x) && !spelling.IsDayNumber(x) }); i >= 0 {
			forms.Add(formOfCount(f, values[i]))
		}
		if !forms.Has(spelling.Text) && slices.ContainsFunc(values, e.isDayNumber) {
			forms.Add(spelling.Days)
		}
		return
	}
	for r, told := 0, false; r < a.Len(); r++ {
		if a.IsNull(r) {
			continue
		}
		if e.isDayNumber(fiveDigits(at(r))) {
			forms.Add(spelling.Days)
		} else if !told {
			if told = e.observeTime(forms, f, at(r)); forms.Has(spelling.Text) {
				return
			}
		}
	}
}

// observeTime reports whether the text is a value.
func (e *Encoder) observeTime(forms *spelling.Forms, f *schema.Field, v []byte) bool {
	if v = e.Schema.Normal.Value(&e.text, v); len(v) == 0 {
		return false
	}
	var own spelling.Forms
	(&spelling.Observer{To: &own}).Observe(v)
	if x, err := decimal.Declared(string(v), 64); err == nil {
		forms.Add(formOfCount(f, x))
	} else if !f.ReadsTimes() && own.Dated() {
		forms.Add(own...)
	} else if _, err := spelling.ISO(v, e.Schema.DateOrder); err == nil {
		forms.Add(spelling.Time)
	} else {
		forms.Add(spelling.Text)
	}
	return true
}

func formOfCount(f *schema.Field, x float64) string {
	if f.ReadsTimes() && math.Abs(x) >= countMin {
		return spelling.Time
	}
	return spelling.Text
}
