package dataset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// A sample of a time column has about timesSampled values, from at most timeParts files and as many units.
const timesSampled, timeParts = 4096, 32

// sampleColumn returns some values of a column of the training files, without the missing ones. Every worker finds the same.
func (v Inventory) sampleColumn(ctx context.Context, d job.Data, column string) (texts []string, err error) {
	rows, err := v.sampleRows(ctx, d, []string{column}, timesSampled)
	for _, row := range rows {
		if row[0] != "" {
			texts = append(texts, row[0])
		}
	}
	return texts, err
}

// sampleRows returns the texts of some columns in about n records of the training files.
func (v Inventory) sampleRows(ctx context.Context, d job.Data, columns []string, n int) (rows [][]string, err error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	found, err := source.Find(ctx, in, d, "train", d.Train)
	if err != nil {
		return nil, err
	}
	files, err := source.PrepareAny(ctx, in, d, source.Spread(found, timeParts))
	if err != nil {
		return nil, err
	}
	opened, err := source.OpenTexts(ctx, d, columns, files, schema.AnyFormat)
	if err != nil {
		return nil, err
	}
	var units []*source.Unit
	for _, src := range opened.Sources {
		own, err := v.scan(ctx, src)
		if err != nil {
			return nil, err
		}
		units = append(units, own...)
	}
	units = source.Spread(units, timeParts)
	every := max(1, source.Records(units)/n)
	read := 0
	for _, u := range units {
		err := u.EachRecord(ctx, func(r *cells.Records, at int, bad bool) bool {
			read++
			if read%every == 0 && !bad {
				var row []string
				for _, text := range opened.Row(r, at) {
					row = append(row, strings.TrimSpace(text))
				}
				rows = append(rows, row)
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// TimeSpan returns the Unix times between which the bulk of the training records lie.
func (v Inventory) TimeSpan(ctx context.Context, d job.Data, column string) (oldest, newest int64, err error) {
	texts, err := v.sampleColumn(ctx, d, column)
	if err != nil {
		return 0, 0, err
	}
	for _, format := range append(job.TimeFormats(), "") {
		var times []int64
		for _, text := range texts {
			if format != "" && len(text) != len(format) {
				continue
			}
			if at, ok := ParseTime(text, format, d.DateOrder); ok && IsClock(at.UnixMicro()) && at.Year() < 2100 {
				times = append(times, at.Unix())
			}
		}
		if 10*len(times) > 9*len(texts) {
			oldest, newest = withoutOutliers(times)
			return oldest, newest, nil
		}
	}
	return 0, 0, &InputError{Msg: fmt.Sprintf("column %q has neither dates nor Unix times between 1990 and 2100", column)}
}

// Reach returns that of the records that a job takes from some files. It is zero if the column has no times.
func (v Inventory) Reach(ctx context.Context, d job.Data, column string, files []string) (job.Reach, error) {
	d.Train = files
	_, newest, err := v.TimeSpan(ctx, d, column)
	if errors.As(err, new(*InputError)) { // a clock may also be a counter, and an update may lack the column
		return job.Reach{}, nil
	}
	r := job.Reach{Column: column, Until: newest + 1}
	if d.LabelDelay != nil {
		r.Until = min(r.Until, d.LabelDelay.Window.Until)
	}
	return r, err
}

// HeldOutFrom returns the Unix time at which a holdout by a column begins. Without such a holdout, it is later than all records.
func HeldOutFrom(d job.Data, column string) int64 {
	if h := d.Holdout; h != nil && h.Column == column {
		if at, ok := encode.RecordTime([]byte(cmp.Or(h.ValidFrom, h.TestFrom)), d.DateOrder); ok {
			return at
		}
	}
	return math.MaxInt64
}

// withoutOutliers returns the range of the times within Tukey's fences, so that devices with a wrong clock do not widen it.
func withoutOutliers(times []int64) (oldest, newest int64) {
	slices.Sort(times)
	low, high := times[len(times)/4], times[3*len(times)/4]
	reach := 3 * (high - low) / 2
	first, _ := slices.BinarySearch(times, low-reach)
	end, _ := slices.BinarySearch(times, high+reach+1)
	return times[first], times[end-1]
}

// WithHoldoutBound returns the data with the bound from which their newest records are held out, unless they have it or need none.
// It applies their label delay first.
func WithHoldoutBound(ctx context.Context, d job.Data) (job.Data, error) {
	d, err := withDelay(ctx, d)
	h := d.Holdout
	if err != nil || !h.AwaitsBound() {
		return d, err
	}
	texts, err := Inventory{}.sampleColumn(ctx, d, h.Column)
	if err != nil {
		return d, err
	}
	if delay := d.LabelDelay; delay != nil && delay.Column == h.Column {
		texts = slices.DeleteFunc(texts, func(text string) bool {
			at, _ := encode.RecordTime([]byte(text), d.DateOrder)
			return at >= delay.Window.Until
		})
	}
	texts = inOrder(texts, d)
	for _, bound := range texts[int(float64(len(texts))*(1-h.Newest)):] {
		if bound != texts[0] {
			return d.WithHoldoutFrom(bound), nil
		}
	}
	return d, &InputError{Msg: fmt.Sprintf("column %q of data.holdout has too few different times to hold out the newest: hold out a random share, such as {valid: 0.1}", h.Column)}
}

// inOrder sorts the numbers among some texts, or the dates if there are more of those.
func inOrder(texts []string, d job.Data) []string {
	var numbers, dates []string
	values := map[string]float64{}
	for _, text := range texts {
		if point, ok := DecimalPoint(text); ok && d.Decimal == "," {
			text = point
		}
		if x, err := decimal.Parse(text, 64); err == nil && !math.IsNaN(x) {
			numbers = append(numbers, text)
			values[text] = x
		} else if date, err := SortableDate(text, d.DateOrder); err == nil && date != "" {
			dates = append(dates, date)
		}
	}
	if len(dates) > len(numbers) {
		slices.Sort(dates)
		return dates
	}
	slices.SortStableFunc(numbers, func(a, b string) int { return cmp.Compare(values[a], values[b]) })
	return numbers
}
