package derive

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// Histogram counts numbers in bounded memory. It is exact up to Limit different ones. Beyond that, it ignores as few of
// their last bits as it must, so what it holds depends only on the numbers, not on their order or on how they were divided.
type Histogram struct {
	Limit int
	// Level is the number of bits that are ignored.
	Level   int
	Cells   []Cell
	Largest float32
	// Bands take the place of Cells if the numbers have weights.
	Bands map[int]*Histogram
	// places is a hash table of the places in Cells, plus 1. It is at most half full.
	places []int32
}

// Cell counts the numbers that differ only in the ignored bits.
type Cell struct {
	Least float32
	Count int64
}

// Add counts a number so many times.
func (h *Histogram) Add(x float32, times int64) {
	if x == 0 {
		x = 0 // not -0
	}
	if len(h.Cells) == 0 || x > h.Largest { // max would wait for the number before, because it looks for NaN
		h.Largest = x
	}
	if 2*len(h.Cells) >= len(h.places) {
		h.places = make([]int32, 2<<bits.Len(uint(len(h.Cells))))
		h.raise(h.Level)
	}
	h.put(Cell{x, times})
	for len(h.Cells) > h.Limit {
		var used uint32 // whole numbers end in many bits of 0, and ignoring these merges no cells
		for _, c := range h.Cells {
			used |= math.Float32bits(c.Least)
		}
		h.raise(max(h.Level, bits.TrailingZeros32(used)) + 1)
	}
}

// addEach adds the numbers that are not NaN. Most are the least number of the cell in their first place, and only raise its count.
// Those places are read side by side, not one after the other.
func (h *Histogram) addEach(numbers []float32) {
	var places [256]int32
	var left [len(places)]float32
	for some := range slices.Chunk(numbers, len(places)) {
		n := 0
		for _, x := range some {
			if left[n] = x; x == x { // compiled without a branch
				n++
			}
		}
		some = left[:n]
		if len(h.places) > 0 {
			for i, x := range some {
				places[i] = h.places[h.home(x)&(len(h.places)-1)]
			}
			some = h.countKnown(some, places[:])
		}
		for _, x := range some {
			h.Add(x, 1)
		}
	}
}

// countKnown counts the numbers that are the least of the cell in their place, and returns the others in the same memory.
func (h *Histogram) countKnown(numbers []float32, places []int32) []float32 {
	n := 0
	for i, x := range numbers {
		if place := places[i]; place > 0 && h.Cells[place-1].Least == x {
			h.Cells[place-1].Count++
		} else {
			numbers[n] = x
			n++
		}
	}
	return numbers[:n]
}

// home returns the first place in which the cell of a number may be, before it is cut to the size of the table.
func (h *Histogram) home(x float32) int {
	return int(uint64(math.Float32bits(x)>>(h.Level&63)) * 0x9e3779b97f4a7c15 >> 40)
}

func (h *Histogram) put(c Cell) {
	key := math.Float32bits(c.Least) >> h.Level
	for at := h.home(c.Least); ; at++ {
		place := &h.places[at&(len(h.places)-1)]
		if *place == 0 {
			h.Cells = append(h.Cells, c)
			*place = int32(len(h.Cells))
			return
		}
		if to := &h.Cells[*place-1]; math.Float32bits(to.Least)>>h.Level == key {
			if c.Least < to.Least {
				to.Least = c.Least
			}
			to.Count += c.Count
			return
		}
	}
}

// raise enters the cells anew, at a level.
func (h *Histogram) raise(level int) {
	cells := h.Cells
	h.Level, h.Cells = level, cells[:0]
	clear(h.places)
	for _, c := range cells {
		h.put(c)
	}
}

// Merge adds the counts of a histogram of the same limit.
func (h *Histogram) Merge(other *Histogram) {
	for number, band := range other.Bands {
		h.band(number).Merge(band)
	}
	if other.Level > h.Level {
		h.raise(other.Level)
	}
	for _, c := range other.Cells {
		h.Add(c.Least, c.Count)
		h.Largest = max(h.Largest, other.Largest)
	}
}

// Edges returns at most bins+1 ascending edges, from the least number to the largest, and at least one. A number that would
// fill a bin gets exactly one, and the others share the remaining bins evenly.
func (h *Histogram) Edges(bins int) []float32 {
	h = h.joined()
	cells := slices.Clone(h.Cells)
	var light int64 // the count of the numbers that share bins
	counts := make([]int64, len(cells))
	for i, c := range cells {
		counts[i] = c.Count
		light += c.Count
	}
	slices.Sort(counts)
	left := int64(bins)
	for _, count := range slices.Backward(counts) {
		if left == 1 || count*left < light {
			break
		}
		light, left = light-count, left-1
	}
	slices.SortFunc(cells, func(a, b Cell) int { return cmp.Compare(a.Least, b.Least) })
	var edges []float32
	var before, next int64 // in units of which a bin has `light`
	for _, c := range cells {
		if before += min(c.Count*left, light); before > next || len(cells) <= bins+1 {
			edges, next = append(edges, c.Least), next+light
		}
	}
	return slices.Compact(append(edges, h.Largest))
}
