package dataset

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// totalsNotices names a row of totals at the end of a file, as spreadsheets and reports have it. e has just encoded r.
func totalsNotices(e *encode.Encoder, r *cells.Records) (found []Notice) {
	last := int(r.Rec.NumRows()) - 1
	if last < summandsMin || last+1 >= source.BlockRows || slices.ContainsFunc(e.Faults, func(f fault.Record) bool { return f.Row == last }) {
		return nil
	}
	for c, column := range append([]string{e.Schema.Label}, e.Schema.Columns...) {
		if !e.Schema.ReadsNumbers(column) {
			continue
		}
		share, ok := shareOfLast(r.Rec.Column(c))
		if !ok {
			continue
		}
		// The total of a long file also has the records of earlier batches.
		at, exact := r.At(last, -1), math.Abs(share-1) < 1e-3
		if !exact && !(share > 0 && share < 1 && at.Line > source.BlockRows && last >= 10*summandsMin) {
			continue
		}
		n := Notice{File: at.File, Line: at.Line, Text: fmt.Sprintf("this looks like a row of totals, since its number in column %q is as much as the %d records "+
			"above it have together: remove it unless it is a record", column, last)}
		if exact && slices.ContainsFunc(e.Schema.Tasks, func(t schema.Task) bool { return t.Numeric && t.Column == column }) {
			n.Refuses = everyJob
			n.Text = fmt.Sprintf("this is a row of totals, since its label in column %q is the sum of the %d above it, and would dominate the loss: remove it", column, last)
			return []Notice{n}
		}
		if found == nil {
			found = []Notice{n}
		}
	}
	return found
}

// Fewer numbers may add up to the next one by chance.
const summandsMin = 10

// shareOfLast divides the sum of the other numbers of a column by its last one, if that is the largest.
func shareOfLast(a arrow.Array) (share float64, ok bool) {
	number := func(row int) float64 {
		if x, err := decimal.Parse(strings.TrimSpace(cells.Shown(a, row)), 64); err == nil && !math.IsNaN(x) {
			return x
		}
		return 0
	}
	total, sum, summands := number(a.Len()-1), 0.0, 0
	for row := range a.Len() - 1 {
		x := number(row)
		if math.Abs(x) >= math.Abs(total) {
			return 0, false
		}
		if sum += x; x != 0 {
			summands++
		}
	}
	return sum / total, summands >= summandsMin
}
