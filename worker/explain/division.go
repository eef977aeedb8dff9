package explain

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

const (
	// A column has at most valuesShown segments of single values, which are chosen among valuesCounted frequent ones.
	valuesShown, valuesCounted = 200, 100_000
	// A column with more than numbersShown different numbers is divided into so many ranges.
	numbersShown, ranges = 24, 10
	// nameBytes bounds the name of a segment.
	nameBytes = 200

	missingSegment, otherSegment = "(missing)", "(other values)"
)

// Division divides records by their values in a column. It must Count all of them before it is used.
type Division struct {
	Column string
	// IDs says that the numbers of the column are categories, so that ranges of them would mean nothing.
	IDs bool

	// decimal and dateOrder are those of the data. timed says that numbers are times in timeFormat, if they can be.
	decimal, dateOrder, timeFormat string
	timed                          bool

	counts map[string]int64
	// sample has numbers of the column, of which there were so many. Some of these were times. words counts the other values.
	sample                []float64
	numbers, times, words uint64
	// names are those of the segments. Either known has the place there of a value, or edges has the first number of each.
	names []string
	known map[string]int
	edges []float64
}

var (
	idName   = regexp.MustCompile(`(?i:(^|[^a-z])(id|uid|key|code|zip|sku))$|[a-z]I[dD]$`)
	timeName = regexp.MustCompile(`(?i)time|date|(^|[^a-z])(ts|at)$`)
)

// NewDivision returns one that reads a column as the data do. The name tells what the numbers of a column without a field are.
func NewDivision(column string, data job.Data) *Division {
	d := &Division{Column: column, IDs: idName.MatchString(column), timed: timeName.MatchString(column), decimal: data.Decimal, dateOrder: data.DateOrder}
	for _, f := range slices.Concat(data.Fields, data.Removed) {
		switch {
		case !slices.Contains(f.Columns(), column):
		case f.Part+f.Until != "" || f.Clock:
			d.timed = true
			d.timeFormat = cmp.Or(d.timeFormat, f.TimeFormat)
		case f.Name == column:
			d.IDs = f.Type != "numeric"
		}
	}
	return d
}

// Number reads a finite number, given job.Data.Decimal.
func Number(text, decimal string) (float64, bool) {
	if decimal == "," && strings.Contains(text, ",") { // the column of a numeric field has its points already
		text, _ = dataset.DecimalPoint(text)
	}
	x, err := dataset.ParseNumber(text)
	return x, err == nil && !math.IsNaN(x) && !math.IsInf(x, 0)
}

// read returns the number of a text, which for a time is in Unix seconds. It is NaN for all else.
func (d *Division) read(text string) (x float64, isTime bool) {
	x, isNumber := Number(text, d.decimal)
	if !isNumber || d.timed {
		at, ok := dataset.ParseTime(text, d.timeFormat, d.dateOrder)
		if ok && (!isNumber || dataset.IsClock(at.UnixMicro())) {
			return float64(at.Unix()), true
		}
	}
	if !isNumber {
		return math.NaN(), false
	}
	return x, false
}

// nameOf bounds a value. A checksum keeps long ones apart.
func nameOf(text string) string {
	if len(text) <= nameBytes {
		return text
	}
	return fmt.Sprintf("%s... %08x", strings.ToValidUTF8(text[:nameBytes], ""), crc32.ChecksumIEEE([]byte(text)))
}

// Count takes in the value of a record.
func (d *Division) Count(text string) {
	if d.counts == nil {
		d.counts = map[string]int64{}
	}
	if text == "" {
		return
	}
	if len(d.counts) > valuesCounted { // the algorithm of Misra and Gries: a frequent value stays, wherever it begins
		for value := range d.counts {
			d.counts[value]--
		}
		maps.DeleteFunc(d.counts, func(_ string, n int64) bool { return n == 0 })
	}
	d.counts[nameOf(text)]++
	x, isTime := d.read(text)
	if math.IsNaN(x) {
		d.words++
		return
	}
	d.numbers++
	d.times += uint64(indicator(isTime))
	if len(d.sample) < valuesCounted {
		d.sample = append(d.sample, x)
	} else if at := random.Below(0, d.numbers, d.numbers); at < valuesCounted { // reservoir sampling
		d.sample[at] = x
	}
}

// settle chooses the segments. A few words among numbers, such as "n/a", are other values.
func (d *Division) settle() {
	slices.Sort(d.sample)
	many := len(slices.Compact(slices.Clone(d.sample))) > numbersShown
	switch {
	case d.IDs || !many || d.words > d.numbers/4:
		d.settleValues()
	case 2*d.times > d.numbers:
		d.settlePeriods()
	default:
		d.settleRanges()
	}
	d.names = append(d.names, otherSegment, missingSegment)
}

// settlePeriods takes the shortest usual period of which the times span at most numbersShown. The first and the last also have the outliers.
func (d *Division) settlePeriods() {
	const day = 24 * time.Hour
	outliers := len(d.sample) / 200
	first, last := time.Unix(int64(d.sample[outliers]), 0).UTC(), time.Unix(int64(d.sample[len(d.sample)-1-outliers]), 0).UTC()
	days := int(last.Unix()-first.Unix()) / int(day/time.Second)
	months := 1 + days/(30*numbersShown)
	if months > 3 {
		months = (months + 11) / 12 * 12
	}
	at := time.Date(first.Year(), first.Month()-(first.Month()-1)%time.Month(months), 1, 0, 0, 0, 0, time.UTC)
	next := func() time.Time { return at.AddDate(0, months, 0) }
	layout := time.DateOnly
	for _, length := range []time.Duration{7 * day, day, 6 * time.Hour, time.Hour, 10 * time.Minute, time.Minute} {
		if last.Sub(first) >= numbersShown*length {
			break
		}
		at = first.Truncate(length) // weeks begin on Mondays
		next = func() time.Time { return at.Add(length) }
		if length < day {
			layout = "2006-01-02 15:04"
		}
	}
	for ; !at.After(last); at = next() {
		d.edges = append(d.edges, float64(at.Unix()))
		d.names = append(d.names, at.Format(layout))
	}
}

// settleRanges gives a number that fills a whole range a segment of its own, and divides the others evenly.
func (d *Division) settleRanges() {
	var rest []float64
	alone := map[float64]bool{}
	d.edges = []float64{d.sample[0]}
	for lo, hi := 0, 0; lo < len(d.sample); lo = hi {
		for hi < len(d.sample) && d.sample[hi] == d.sample[lo] {
			hi++
		}
		if (hi-lo)*ranges <= len(d.sample) {
			rest = append(rest, d.sample[lo:hi]...)
			continue
		}
		alone[d.sample[lo]] = true
		d.edges = append(d.edges, d.sample[lo], d.sample[min(hi, len(d.sample)-1)])
	}
	parts := max(ranges/3, ranges*len(rest)/len(d.sample))
	for i := range parts {
		d.edges = append(d.edges, rest[i*len(rest)/parts])
	}
	slices.Sort(d.edges)
	d.edges = slices.Compact(d.edges)
	written := func(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
	for i, edge := range d.edges {
		switch {
		case alone[edge]:
			d.names = append(d.names, written(edge))
		case i+1 == len(d.edges):
			d.names = append(d.names, ">= "+written(edge))
		case i == 0:
			d.names = append(d.names, "< "+written(d.edges[1]))
		default:
			d.names = append(d.names, "["+written(edge)+", "+written(d.edges[i+1])+")")
		}
	}
}

func (d *Division) settleValues() {
	d.names = slices.SortedFunc(maps.Keys(d.counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(d.counts[b], d.counts[a]), cmp.Compare(a, b))
	})
	d.names = d.names[:min(len(d.names), valuesShown)]
	if d.words == 0 && len(d.names) <= numbersShown {
		slices.SortStableFunc(d.names, func(a, b string) int {
			x, _ := d.read(a)
			y, _ := d.read(b)
			return cmp.Compare(x, y)
		})
	}
	d.known = map[string]int{}
	for i, name := range d.names {
		d.known[name] = i
	}
}

// segmentOf returns the number of a value's segment, counted from 1.
func (d *Division) segmentOf(text string) uint8 {
	if text == "" {
		return uint8(len(d.names))
	}
	if at, ok := d.known[nameOf(text)]; ok {
		return uint8(1 + at)
	}
	if x, _ := d.read(text); len(d.edges) > 0 && !math.IsNaN(x) {
		at, found := slices.BinarySearch(d.edges, x)
		return uint8(max(1, at+int(indicator(found))))
	}
	return uint8(len(d.names) - 1)
}
