// Package order computes the shuffled order of the rows in an epoch, as a pure function of the seed, the epoch and the
// sizes of the units (Shuffle), or of these and the lanes (Deal).
package order

import (
	"sort"

	"github.com/fathom-train/fathom/compute/random"
)

// Shuffle is the order of one epoch over one split, by position:
//
//  1. the units of every part are permuted;
//  2. consecutive permuted units of a part make windows: a unit joins the window
//     before it unless the window would get more than windowRows rows;
//  3. the rows of a window are permuted.
//
// So a reader that walks an epoch needs one window's units in memory at a time,
// and a row's position follows from (seed, epoch, unit sizes, windowRows)
// alone. Step 1 is written out here (one word per unit), step 3 is computed per
// row.
type Shuffle struct {
	Seed, Epoch uint64
	// Run is how many consecutive rows stay together in step 3. It may be set before the first use.
	Run int64
	// Units[i] is the unit in permuted place i.
	Units []int32
	// start[i] is the first position of place i; start[len(units)] all rows.
	start []int64
	// Window[w] is the first place of window w; the last element is len(units).
	Window []int32
}

// New makes the shuffle of an epoch for units of the given sizes. parts are the first unit
// of every part, and behind them the number of units.
func New(sizes, parts []int, windowRows int64, seed, epoch uint64) *Shuffle {
	n := len(sizes)
	p := &Shuffle{Seed: seed, Epoch: epoch, Units: make([]int32, n), start: make([]int64, n+1)}
	for part, last := range parts[1:] {
		first := parts[part]
		stream := random.Stream(seed, random.ShuffleBlocks, epoch, uint64(part), 0)
		var inWindow int64
		for i := first; i < last; i++ {
			u := first + int(random.Permute(stream, uint64(last-first), uint64(i-first)))
			rows := int64(sizes[u])
			p.Units[i] = int32(u)
			p.start[i+1] = p.start[i] + rows
			if i == first || inWindow+rows > windowRows {
				p.Window = append(p.Window, int32(i))
				inWindow = 0
			}
			inWindow += rows
		}
	}
	p.Window = append(p.Window, int32(n))
	return p
}

// WindowOf returns the window of a position.
func (p *Shuffle) WindowOf(pos int64) int {
	return sort.Search(len(p.Window)-1, func(w int) bool { return p.start[p.Window[w+1]] > pos })
}

// cursor locates the positions of one window.
type cursor struct {
	shuffle *Shuffle
	stream  uint64
	// first and last bound the window's places.
	first, last int
	// From and To bound the window's positions.
	From, To int64
}

// Enter returns the cursor of window w.
func (p *Shuffle) Enter(w int) cursor {
	first, last := int(p.Window[w]), int(p.Window[w+1])
	return cursor{
		shuffle: p,
		stream:  random.Stream(p.Seed, random.ShuffleWindow, p.Epoch, uint64(w), 0),
		first:   first, last: last, From: p.start[first], To: p.start[last],
	}
}

// Locate calls each with the place and the row within its unit that the positions [lo, hi) of the window map to.
func (c *cursor) Locate(lo, hi int64, each func(place, row int)) {
	permuteRange(c.stream, c.To-c.From, lo-c.From, hi-c.From, c.shuffle.Run, func(at int64) { each(c.find(c.From + at)) })
}

func (c *cursor) find(at int64) (place, row int) {
	start := c.shuffle.start
	// Units are mostly of equal size: guess, and search if that was wrong.
	size := start[c.first+1] - c.From
	place = min(c.first+int(uint32(at-c.From)/uint32(size)), c.last-1)
	if at < start[place] || at >= start[place+1] {
		place = c.first + sort.Search(c.last-c.first, func(i int) bool { return start[c.first+i+1] > at })
	}
	return place, int(at - start[place])
}

// permuteRange calls each with those of n rows that stand at the positions [lo, hi).
func permuteRange(stream uint64, n, lo, hi, run int64, each func(row int64)) {
	if run > 1 {
		for pos := lo; pos < hi; pos++ {
			each(permute(stream, n, pos, run))
		}
		return
	}
	const batch = 256
	var room [batch]uint64
	for ; lo < hi; lo += batch {
		rows := room[:min(batch, hi-lo)]
		random.PermuteRange(rows, stream, uint64(n), uint64(lo))
		for _, row := range rows {
			each(int64(row))
		}
	}
}

// permute returns which of n rows stands at a position, if runs of so many rows are shuffled. The stream also decides where
// the runs begin, so that a group that one epoch cuts in two is whole in most others.
func permute(stream uint64, n, pos, run int64) int64 {
	if runs := n / run; pos < runs*run { // the rest is a shorter run, which stays last
		pos = int64(random.Permute(stream, uint64(runs), uint64(pos/run)))*run + pos%run
	}
	return (pos + int64(random.Below(^stream, 0, uint64(n)))) % n
}
