package encode

import (
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// ValueTexts returns the values of a row as text.
func ValueTexts(f *schema.Field, a arrow.Array, r int) []string {
	if a.IsNull(r) {
		return nil
	}
	if f.Weighted {
		return entryNames(f, cells.Shown(a, r))
	}
	if d, ok := a.(*array.Dictionary); ok {
		return ValueTexts(f, d.Dictionary(), d.GetValueIndex(r))
	}
	if l, ok := a.(array.ListLike); ok {
		var texts []string
		child, weights := cells.Weighted(l.ListValues())
		if f.Numeric && weights != nil { // of a libffm file
			child = weights
		}
		for lo, hi := l.ValueOffsets(r); lo < hi; lo++ {
			texts = append(texts, ValueTexts(f, child, int(lo))...)
		}
		return texts
	}
	text := a.ValueStr(r)
	if at := cells.TextOf(a); at != nil {
		text = strings.Clone(cells.UnsafeString(at(r)))
	} else if at := cells.TypedText(a); at != nil {
		text = string(at(nil, r))
	}
	if text == "" {
		return nil
	}
	if list, ok := spelling.ParseList(text); ok && f.Bracketed {
		return list.Texts()
	}
	if f.Separator == "" {
		return []string{text}
	}
	return slices.DeleteFunc(strings.Split(text, f.Separator), func(v string) bool { return v == "" })
}

// entryNames returns the values that a weighted field takes of a map.
func entryNames(f *schema.Field, text string) (names []string) {
	entries, _ := ParseEntries(text, false, f.Pair, decimal.Declared) // a bad record has no values
	for _, entry := range entries {
		if !f.Without[f.Hash.String(entry.Key)] && !math.IsNaN(entry.Number) {
			names = append(names, entry.Key)
		}
	}
	return names
}
