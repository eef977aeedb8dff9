package request

import (
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// ColumnKind says what a column of requests holds. It follows from the model, never from a request, so that logs and
// metadata have one type for a column.
type ColumnKind int

const (
	// TextColumn has one categorical value in a record.
	TextColumn ColumnKind = iota
	// NumberColumn is read only by numeric fields.
	NumberColumn
	// ListColumn has several values in a record, which may have weights.
	ListColumn
	// ExtraColumn is read by no field. Its values are only kept for the log.
	ExtraColumn
	// VectorColumn has the vectors of a dense input, or of fields with a key.
	VectorColumn
)

// kindsOf returns the kinds of a schema's columns. In a sparse format, every categorical field is a list.
func kindsOf(s *schema.Schema, sparse bool) []ColumnKind {
	kinds := make([]ColumnKind, len(s.Columns))
	for c := range kinds {
		kinds[c] = NumberColumn
		if sparse || slices.ContainsFunc(s.Fields, func(f schema.Field) bool { return f.Col == c && f.Separator != "" }) {
			kinds[c] = ListColumn
		}
		for _, f := range s.Fields {
			switch {
			case f.Col != c:
			case f.Numeric && sparse:
				kinds[c] = NumberColumn
			case !f.Numeric && f.Separator == "" && !sparse: // it needs the text as a whole
				kinds[c] = TextColumn
			}
		}
	}
	for _, f := range s.Fields {
		if f.Size > 0 {
			kinds[f.Col] = VectorColumn
		} else if f.Sequence || f.Unpacks() {
			kinds[f.Col] = ListColumn
		} else if f.Until != nil { // a time may be a text or a number, as for a part
			kinds[f.Col], kinds[f.Until.Col] = TextColumn, TextColumn
		}
	}
	for _, in := range s.Dense {
		if in.Size > 1 {
			kinds[in.Col] = VectorColumn
		}
	}
	return kinds
}

// Kind returns that of a column.
func (v *Values) Kind(column int) ColumnKind { return v.kinds[column] }

// WithLists returns an empty reader in which the given columns are lists although the job does not say so, as
// with list columns of Parquet files.
func (v *Values) WithLists(columns []string) *Values {
	next := v.Another()
	next.kinds = slices.Clone(v.kinds)
	for _, name := range columns {
		if c := v.Column([]byte(name)); c >= 0 && v.kinds[c] == TextColumn && !v.readsWords(c) {
			next.kinds[c] = ListColumn
		}
	}
	return next
}

// WithExtra returns an empty reader that also accepts the given columns. Those that it has already stay as they are.
func (v *Values) WithExtra(columns []string) *Values {
	next := v.Another()
	for _, name := range columns {
		if next.Column([]byte(name)) < 0 {
			next.names, next.kinds = append(slices.Clip(next.names), name), append(slices.Clip(next.kinds), ExtraColumn)
			next.readers, next.records = append(slices.Clip(next.readers), nil), append(next.records, 0)
			next.index = newColumnIndex(next.names)
		}
	}
	return next
}
