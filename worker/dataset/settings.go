package dataset

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// hints are what the data say about whether the job's settings fit them.
type hints struct {
	// Digits has, by the name of a part or an age without a time_format, those of job.TimeFormats that all values so far would fit.
	Digits map[string][]string
	// Notices has the first one about each field, and the first one about none.
	Notices []Notice
}

// hintRows is how many records of a batch are searched for lists and digits of dates.
const hintRows = 32

// take looks at a record batch.
func (h *hints) take(e *encode.Encoder, r *cells.Records) {
	s, found := e.Schema, hints{Digits: map[string][]string{}}
	found.Notices = append(paddingNotices(s, r), totalsNotices(e, r)...)
	for i := range s.Fields {
		f := &s.Fields[i]
		if f.Unpacks() {
			continue
		}
		a := cells.Entries(r.Rec.Column(1 + f.Col))
		if f.ReadsTimes() && f.TimeFormat == "" {
			found.noteDigits(s, f.Name, a)
		}
		at := cells.TextOf(a)
		for row := 0; at != nil && !f.Numeric && !f.Words && !f.Sequence && !f.Bracketed && !f.Forms.Has(spelling.Text) && row < min(a.Len(), hintRows); row++ {
			if v := at(row); a.IsValid(row) && bytes.HasPrefix(v, []byte{'['}) && isList(string(v)) {
				found.Notices = append(found.Notices, listNotice(f, r))
				break
			}
		}
	}
	h.add(found)
}

// isList reports whether a text is a list of several values in brackets, such as ['a', 'b'].
func isList(text string) bool {
	list, ok := spelling.ParseList(text)
	return ok && len(list.Items) > 1
}

// listNotice names the first list in brackets of a field that does not read such lists.
func listNotice(f *schema.Field, r *cells.Records) Notice {
	what := "is read as one value: set forms: list on the field (or forms: text if it is one value)"
	if f.Separator != "" {
		what = "is split with its brackets and quotes: replace the field's separator with forms: list"
	}
	return noticeAtFirst(f, r, isList, "this value looks like a list in brackets, but "+what)
}

// noticeAtFirst returns a notice about the first record in which a field's value matches. It names the place instead of the
// value, because reports are shared and the value may be a person's.
func noticeAtFirst(f *schema.Field, r *cells.Records, matches func(value string) bool, text string) Notice {
	values, row := r.Rec.Column(1+f.Col), 0
	for row < values.Len()-1 && !matches(cells.Shown(values, row)) {
		row++
	}
	at := r.At(row, -1)
	return Notice{Field: f.Name, File: at.File, Line: at.Line, Text: text}
}

// noteDigits looks whether the values of a column could be dates such as 20260408.
func (h *hints) noteDigits(s *schema.Schema, field string, a arrow.Array) {
	formats := job.TimeFormats()
	for row := 0; row < a.Len() && len(formats) > 0; row += max(1, a.Len()/hintRows) {
		v := s.Normal.Value(new([]byte), []byte(cells.Shown(a, row)))
		if len(v) == 0 {
			continue
		}
		x, notNumber := decimal.Parse(string(v), 64)
		formats = slices.DeleteFunc(formats, func(format string) bool {
			t, err := spelling.TimeOfNumber(x, format)
			return notNumber != nil || err != nil || t.Year() < 1900
		})
		h.Digits[field] = formats
	}
}

// add takes in the hints of later records.
func (h *hints) add(later hints) {
	if h.Digits == nil {
		h.Digits = map[string][]string{}
	}
	for field, formats := range later.Digits {
		if before, ok := h.Digits[field]; ok {
			formats = slices.DeleteFunc(before, func(format string) bool { return !slices.Contains(formats, format) })
		}
		h.Digits[field] = slices.Clone(formats)
	}
	for _, n := range later.Notices {
		if !slices.ContainsFunc(h.Notices, func(o Notice) bool { return o.Field == n.Field && o.Refuses >= n.Refuses }) {
			h.Notices = append(h.Notices, n)
		}
	}
}

// hintNotices names the values that are probably not read as they were meant.
func (s *Set) hintNotices() []Notice {
	all := slices.Clone(s.found.Hints.Notices)
	for i, f := range s.schema.Fields {
		if met := s.vocabulary.fields[i].forms; met.Has(spelling.Days) && len(f.Forms) == 0 && (met.Dated() || f.ReadsTimes() && !met.Has(spelling.Text)) {
			n := Notice{Field: f.Name, Text: "it has numbers that look like a spreadsheet's day numbers, but are read as seconds of 1 January 1970: " +
				spelling.DaysRemedy + " (or set forms: text if they are seconds)"}
			if !met.Dated() { // among dates, they may be a few strays
				n.Refuses = firstJob
			}
			all = append(all, n)
		}
	}
	return all
}

// settingNotices names the settings that cannot be what their author meant: they never apply to the training data, or
// make several fields read the same values.
func (s *Set) settingNotices() (all []Notice) {
	first := map[fieldReading]string{}
	for i := range s.schema.Fields {
		f := &s.vocabulary.fields[i]
		note := func(format string, a ...any) {
			all = append(all, Notice{Field: f.Name, Text: fmt.Sprintf(format, a...)})
		}
		switch {
		case f.records == 0 || s.teacher != nil:
		case f.missing == f.records && f.Key != "":
			note("no training record has the key %q in column %q: check the key, or remove the field", f.Key, f.Column)
		case f.missing == f.records && f.Until != nil:
			note("no training record has a time in both %q and %q: check these columns", f.Column, f.Until.Column)
		case f.missing == f.records && s.schema.Tolerance == schema.AnyFormat:
			note("no training record has a value in column %q: check the column, and remove the field only if it is gone for good", f.Column)
		case f.missing == f.records:
			note("no training record has a value in column %q: check the column, or remove the field", f.Column)
		case len(s.found.Hints.Digits[f.Name]) > 0:
			all = append(all, Notice{Field: f.Name, Refuses: firstJob,
				Text: "its numbers are the digits of dates, but would be read as a count since 1970: set time_format: " + s.found.Hints.Digits[f.Name][0]})
		case f.several || f.Words || f.Weighted || f.ValuesMax == 1 || s.schema.Sparse:
		case f.Separator != "":
			note("its separator %q splits no value of the training data: correct or remove it", f.Separator)
		case f.Sequence:
			note("no training record has more than one event: does it need a separator?")
		case f.KeepLast || f.Sum:
			note("no training record has several values, so pooling and keep_values change nothing: does it need a separator? If not, remove them")
		}
		if f.Hash != shard.NewHasher(f.Name) {
			continue // it looks the values up in another field's embeddings
		}
		how := fieldReading{source.ColumnRead(s.format, f.Field), f.Key, f.Separator, f.Part, "", f.Statistic, f.Numeric, f.Words, f.Sum, f.KeepLast, int(f.Transform), f.ValuesMax}
		if f.Until != nil {
			how.until = f.Until.Column
		}
		if other, ok := first[how]; !ok {
			first[how] = f.Name
		} else if how.column != f.Column {
			note("it reads the same values as field %s, the libsvm indices %s: give each field its own range, such as column: 1-100", other, how.column)
		} else {
			note("it reads column %q in the same way as field %s, so the model sees these values twice: check its column", f.Column, other)
		}
	}
	if h := s.schema.Held; h != nil {
		if _, err := spelling.ISO([]byte(max(h.ValidFrom, h.TestFrom)), s.schema.DateOrder); err == spelling.ErrDateOrder {
			all = append(all, Notice{Refuses: firstJob, Text: "the dates of data.holdout are compared as text, not by time: " + err.Error()})
		}
	}
	return all
}

// fieldReading is all that decides which values a field has.
type fieldReading struct {
	column, key, separator, part, until, statistic string
	numeric, words, sum, keepLast                  bool
	transform, valuesMax                           int
}
