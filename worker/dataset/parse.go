package dataset

import (
	"errors"
	"fmt"
	"iter"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

// These functions read a single value as training does. Schema inference and the ONNX export use them.

// Entry is a key of a map, or a position in a vector, with its number. That is NaN for a null.
type Entry = spelling.Entry

// ParseTree reads a list or an object, however a program has printed it. ok is false for any other text.
func ParseTree(text string) (n spelling.Node, ok bool) { return spelling.ParseTree(text) }

// ParseEntries finds out whether a text is a map or a vector, and reads it as a field with job.Field.Key does. Its numbers are
// those of ParseNumber. A long sparse vector is a map.
func ParseEntries(text string, vector bool) ([]Entry, error) {
	if vector && spelling.IsSparseMap(text) {
		return nil, errors.New("a sparse vector of this size is read as a map")
	}
	return encode.ParseEntries(text, vector, nil, decimal.Parse)
}

// FieldEntries is ParseEntries for the column of a field, which may name the members of its pairs.
func FieldEntries(f job.Field, text string) ([]Entry, error) {
	return encode.ParseEntries(text, f.Size > 0, f.Pair, decimal.Declared)
}

// ParseNumber reads a number as data files write it.
func ParseNumber(text string) (float64, error) { return decimal.Parse(text, 64) }

// SortableDate rewrites a date as ISO 8601, so that the texts sort as their times do. order is job.Data.DateOrder. It fails with
// what to do about an ambiguous date, and returns an empty text for anything that is no date.
func SortableDate(text, order string) (string, error) {
	iso, err := spelling.Sortable([]byte(text), order)
	if spelling.Ambiguous(err) {
		return "", err
	}
	if _, ok := spelling.ParseSeconds(iso); err != nil || !ok {
		return "", nil
	}
	return string(iso), nil
}

// ListItems splits a list that was written as one text, such as ['a', 'b'].
func ListItems(text string) (items []string, ok bool) {
	list, ok := spelling.ParseList(text)
	return list.Texts(), ok
}

// DecimalPoint returns the text that is read for a value where job.Data.Decimal is a comma; ok is false if it is refused.
func DecimalPoint(text string) (_ string, ok bool) {
	v, err := source.WithPoint(nil, []byte(text))
	return string(v), err == nil
}

// Condition returns the test that a job.Data.PositiveLabel such as ">= 4" makes of numbers, or nil if it is only a text.
func Condition(positiveLabel string) func(x float64) bool { return schema.Condition(positiveLabel) }

// NormalText returns the one spelling that training gives a category, such as 1 for 1.0.
func NormalText(text string) string { return string(spellings.Value(new([]byte), []byte(text))) }

// spellings takes only the empty text for a missing value.
var spellings = normal.New([]string{""}, job.RulesDefault)

// Words yields the values that a text field makes of a text.
func Words(text string) iter.Seq[string] { return tokens.Of(text) }

// TFIDF returns what gives the values and weights of a text in a field with job.PoolingTFIDF. Each call replaces the results of the last.
func TFIDF(commonWords string) func(text string) (values []string, weights []float64) {
	rarity := tokens.NewRarity(commonWords)
	var terms tokens.Terms
	return func(text string) ([]string, []float64) {
		rarity.Weigh(&terms, text)
		return terms.Texts, terms.Weights
	}
}

// AmountForm returns the job.Field.Forms of a numeric field that reads amounts with a currency or percent sign, or with commas
// between their thousands.
func AmountForm(unit string) string { return spelling.Amount + unit }

// PlainAmount returns the number that a field with the AmountForm of a unit reads in a text. ok is false if it refuses the text.
func PlainAmount(text, unit string) (number string, ok bool) { return spelling.PlainAmount(text, unit) }

// SplitList returns the values of a cell that Texts has read, such as [a, b]. Any other text is one value, or none if it is empty.
func SplitList(cell string) ([]string, error) {
	values, ok := encode.SplitEvents(cell, "")
	if !ok {
		return nil, fmt.Errorf("%s is not a complete list, such as [a, b]", fault.Clip(cell))
	}
	return values, nil
}

// clockFrom is the start of 1990 in microseconds. A log that ends earlier has numbers in an unknown unit.
const clockFrom = 631_152_000_000_000

// IsClock reports whether the times of a log with some end are dates, and not just numbers that grow.
func IsClock(end int64) bool { return end >= clockFrom }
