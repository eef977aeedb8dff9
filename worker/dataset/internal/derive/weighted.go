package derive

import (
	"maps"
	"math"
	"math/big"
	"slices"
)

// Sums are sums of float64 numbers without rounding, so that their order does not matter.
type Sums []*big.Rat

// Add adds finite numbers, one to each sum.
func (s *Sums) Add(xs ...float64) {
	more := make(Sums, len(xs))
	for i, x := range xs {
		more[i] = new(big.Rat).SetFloat64(x)
	}
	s.Merge(more)
}

// Merge adds other sums.
func (s *Sums) Merge(other Sums) {
	for i, x := range other {
		if i == len(*s) {
			*s = append(*s, new(big.Rat))
		}
		(*s)[i].Add((*s)[i], x)
	}
}

// At returns one of the sums.
func (s Sums) At(i int) (sum float64) {
	if i < len(s) {
		sum, _ = s[i].Float64()
	}
	return sum
}

// AddBlock adds the number of each row of a block, which is finite or else NaN for none. weights are those of the rows, or nil for all blocks.
func (m *Moments) AddBlock(numbers []float32, weights []float32) {
	var first, total, sum, squares float64 // of the differences to the first number, which keep their digits
	for r, x := range numbers {
		if x != x {
			continue
		}
		if m.Add(x); weights == nil {
			continue
		}
		if total == 0 {
			first = float64(x)
		}
		w, d := float64(weights[r]), float64(x)-first
		total, sum, squares = total+w, sum+float64(w*d), squares+float64(w*d*d)
	}
	if total > 0 {
		var s Sums
		s.Add(total, sum, squares, first)
		whole := new(big.Rat).Add(s[1], new(big.Rat).Mul(s[0], s[3]))
		m.Weighted.Merge(Sums{s[0], whole, s[2].Add(s[2], s[3].Mul(s[3], s[1].Add(s[1], whole)))})
	}
}

// Weight returns that of all numbers.
func (m *Moments) Weight() float64 {
	if m.Weighted == nil {
		return float64(m.Count)
	}
	return m.Weighted.At(0)
}

// Counts are integers, so that they add up in any order. The scale of the weights is not known while they are counted, so each
// band of bandOctaves has a histogram with a unit of its own. A weight keeps weightBits bits.
const bandOctaves, weightBits = 8, 12

// AddBlock is that of Moments.
func (h *Histogram) AddBlock(numbers []float32, weights []float32) {
	if weights == nil {
		h.addEach(numbers)
		return
	}
	for r, x := range numbers {
		if fraction, octave := math.Frexp(float64(weights[r])); fraction > 0 && x == x {
			octave += 20 * bandOctaves // not negative
			h.band(octave/bandOctaves).Add(x, int64(fraction*(1<<weightBits))<<(octave%bandOctaves))
		}
	}
}

func (h *Histogram) band(number int) *Histogram {
	if h.Bands == nil {
		h.Bands = map[int]*Histogram{}
	}
	if h.Bands[number] == nil {
		h.Bands[number] = &Histogram{Limit: h.Limit}
	}
	return h.Bands[number]
}

// joined returns one histogram of all bands, in the unit of the highest.
func (h *Histogram) joined() *Histogram {
	if len(h.Bands) == 0 {
		return h
	}
	all, top := &Histogram{Limit: h.Limit}, slices.Max(slices.Collect(maps.Keys(h.Bands)))
	for number, band := range h.Bands {
		scaled := Histogram{Level: band.Level, Largest: band.Largest}
		for _, c := range band.Cells {
			scaled.Cells = append(scaled.Cells, Cell{c.Least, max(1, c.Count>>((top-number)*bandOctaves))})
		}
		all.Merge(&scaled)
	}
	return all
}
