// Package change tells a change of the data from chance. The publishing gate applies it to days, and package dataset to the versions
// of a side table or a catalog.
package change

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/radix"
)

const (
	// Sigmas is how many standard errors a difference must exceed. Chance does that once in 30,000 checks.
	Sigmas = 4
	// leastDrop is the least change of a share that counts, so that fields which are nearly always missing or unknown raise no alarm.
	leastDrop = 0.05
	// unitRatio is the factor by which a quartile of a number's size must jump. That of a counter at most triples from one day to the next.
	unitRatio = 4
	// leastDistinct is how many different values quartiles take. A number that is set once a day has fewer.
	leastDistinct = 3
)

// Dropped reports whether a share has fallen by more than a fraction of what it was.
func Dropped(now, was, fraction float64) bool { return was-now > max(leastDrop, fraction*was) }

// Differ reports whether the shares of two samples, of the sizes na and nb, differ by more than chance.
func Differ(a, na, b, nb float64) bool {
	pooled := (float64(a*na) + float64(b*nb)) / (na + nb)
	return math.Abs(a-b) > Sigmas*math.Sqrt(pooled*(1-pooled)*(1/na+1/nb))
}

// Quartiles returns the lower and the upper quartile of the absolute values other than 0, if there are at least so many of those.
// No number may be NaN.
func Quartiles(numbers []float32, least int) (quartiles [2]float64, ok bool) {
	sizes := make([]radix.Entry, 0, len(numbers))
	for i, x := range numbers {
		if x != 0 {
			sizes = append(sizes, radix.Entry{Key: uint64(radix.Of32(max(x, -x))), Place: int32(i)})
		}
	}
	if len(sizes) < max(least, leastDistinct) {
		return quartiles, false
	}
	radix.Sort(sizes)
	size := func(e radix.Entry) float64 { return math.Abs(float64(numbers[e.Place])) }
	quartiles = [2]float64{size(sizes[len(sizes)/4]), size(sizes[len(sizes)*3/4])}
	return quartiles, len(slices.CompactFunc(sizes, func(a, b radix.Entry) bool { return a.Key == b.Key })) >= leastDistinct
}

// Jumped reports whether Quartiles lie so far outside earlier ones that the numbers may have another unit.
func Jumped(now, was [2]float64) bool { return now[0]*unitRatio < was[0] || now[1] > was[1]*unitRatio }
