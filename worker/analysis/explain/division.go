package explain

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/random"
)

const (
	// A column has at most valuesShown segments of single values, which are chosen among the first valuesCounted that occur.
	valuesShown, valuesCounted = 200, 100_000
	// A column with more than numbersShown different numbers is divided into so many ranges.
	numbersShown, ranges = 24, 10

	missingSegment, otherSegment = "(missing)", "(other values)"
)

// Division divides records by their values in a column. It must Count all of them before it is used.
type Division struct {
	Column string
	// IDs says that the model takes the numbers of the column for categories, so that ranges of them would mean nothing.
	IDs bool

	counts map[string]int64
	// sample has numbers of the column, of which there were so many. words says that it also has other values.
	sample  []float64
	numbers uint64
	words   bool

	// names are those of the segments. Either known has the place there of a value, or edges has the first number of each.
	names []string
	known map[string]int
	edges []float64
}

// Count takes in the value of a record.
func (d *Division) Count(text string) {
	if d.counts == nil {
		d.counts = map[string]int64{}
	}
	if text == "" {
		return
	}
	if len(d.counts) < valuesCounted || d.counts[text] > 0 {
		d.counts[text]++
	}
	x, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(x) || math.IsInf(x, 0) {
		d.words = true
		return
	}
	d.numbers++
	if len(d.sample) < valuesCounted {
		d.sample = append(d.sample, x)
	} else if at := random.Below(0, d.numbers, d.numbers); at < valuesCounted { // reservoir sampling
		d.sample[at] = x
	}
}

// settle chooses the segments.
func (d *Division) settle() {
	if !d.words && !d.IDs && len(d.counts) > numbersShown {
		d.settleRanges()
	} else {
		d.settleValues()
	}
	d.names = append(d.names, otherSegment, missingSegment)
}

func (d *Division) settleRanges() {
	slices.Sort(d.sample)
	for i := range ranges {
		d.edges = append(d.edges, d.sample[i*len(d.sample)/ranges])
	}
	d.edges = slices.Compact(d.edges)
	written := func(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
	for i, edge := range d.edges {
		switch last := i+1 == len(d.edges); {
		case last && i == 0:
			d.names = append(d.names, "any number")
		case last:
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
	if !d.words && len(d.names) <= numbersShown {
		slices.SortStableFunc(d.names, func(a, b string) int { return cmp.Compare(numberOf(a), numberOf(b)) })
	}
	d.known = map[string]int{}
	for i, name := range d.names {
		d.known[name] = i
	}
}

// numberOf is for a text that Count has found to be a number.
func numberOf(text string) float64 {
	x, _ := strconv.ParseFloat(text, 64)
	return x
}

// segmentOf returns the number of a value's segment, counted from 1.
func (d *Division) segmentOf(text string) uint8 {
	if text == "" {
		return uint8(len(d.names))
	}
	if len(d.edges) > 0 {
		at, found := slices.BinarySearch(d.edges, numberOf(text))
		return uint8(max(1, at+int(indicator(found))))
	}
	if at, ok := d.known[text]; ok {
		return uint8(1 + at)
	}
	return uint8(len(d.names) - 1)
}
