package dataset

import (
	"context"
	"runtime/debug"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/order"
)

// readAhead starts decoding the window after the one of position pos, once a
// reader is past the middle of its own. It does nothing when everything fits
// the cache and was read when the set was opened, or when two windows do not fit
// (then they would push each other out).
func (p *Split) readAhead(order *order.Shuffle, pos int64) {
	total := p.set.bytes()
	if total <= p.set.cache.capacity && !p.set.shared() {
		return
	}
	w := order.WindowOf(pos)
	c := order.Enter(w)
	if w+2 >= len(order.Window) || pos-c.From < (c.To-c.From)/2 {
		return
	}
	if 2*p.windowBytes() > p.set.cache.capacity {
		return
	}
	id := windowID{order, w + 1}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ahead == id || p.aheadActive || p.set.background.Err() != nil {
		return
	}
	p.ahead, p.aheadActive = id, true
	p.set.prefetching.Go(func() { p.decodeWindow(id) })
}

// decodeWindow brings the units of a window into the cache. An error is not
// reported here: the reader that needs the unit will meet it.
func (p *Split) decodeWindow(id windowID) {
	for _, u := range id.shuffle.Units[id.shuffle.Window[id.window]:id.shuffle.Window[id.window+1]] {
		if _, err := p.set.cache.get(p.set.background, p.units[u]); err != nil {
			break
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.aheadActive = false
}

// windowBytes estimates the memory of one window's blocks.
func (p *Split) windowBytes() int64 {
	rows := max(p.Rows(), 1)
	return min(p.bytes, int64(float64(p.bytes)/float64(rows)*float64(p.set.windowRows)))
}

// SpareBytes returns what is left of the cache's bound when all records are decoded. A small pod's limit may be below that
// bound, so half of GOMEMLIMIT counts as one too.
func (s *Set) SpareBytes() int64 { return max(0, s.bound()-s.bytes()) }

// BytesForNumbering is SpareBytes for numbered records that take the place of the training split's blocks.
func (s *Set) BytesForNumbering() int64 { return max(0, s.bound()-s.bytes()+s.splits["train"].bytes) }

func (s *Set) bound() int64 { return min(s.cache.capacity, debug.SetMemoryLimit(-1)/2) }

// bytes returns the memory that all blocks would take.
func (s *Set) bytes() (n int64) {
	for _, p := range s.splits {
		n += p.bytes
	}
	return n
}

// warnSmallCache reports when reading an epoch will decode blocks over and over.
func (s *Set) warnSmallCache() {
	p := s.splits["train"]
	if need := p.windowBytes(); need > s.cache.capacity {
		s.log.Warn("one shuffle window does not fit the cache: its blocks are read again for every batch",
			"window_bytes", need, "cache_bytes", s.cache.capacity,
			"remedy", "raise data.cache_bytes or lower data.shuffle_window_rows (the latter changes the order of samples)")
	}
}

// passing is a unit that is decoded in the order of the files. done is closed when it is in the cache, or has failed.
type passing struct {
	unit int
	done chan struct{}
}

// Those who read one run of rows side by side are at most passingReads reads and passingMax units apart. A reader further
// ahead has skipped rows, which another worker scores.
const passingReads, passingMax = 2, 16

// inOrder returns how a Read of so many rows gets the block of unit i. In a shared set, consecutive units are decoded one after
// the other whoever asks for them, so that one reader of the file serves all, and a reader that goes on finds the next one ready.
// Units of local text need no such reader, and are decoded side by side.
func (p *Split) inOrder(rows int64) func(ctx context.Context, i int) (*block.Block, error) {
	return func(ctx context.Context, i int) (*block.Block, error) {
		if p.set.shared() {
			select {
			case <-p.pass(i, rows):
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		return p.set.cache.get(ctx, p.units[i])
	}
}

// goesOn reports whether a read of so many rows in unit i belongs to the run that is passing. p.mu is held.
func (p *Split) goesOn(i int, rows int64) bool {
	if len(p.passing) == 0 {
		return false
	}
	last := p.passing[len(p.passing)-1].unit
	return i >= p.passing[0].unit && i <= last+passingMax && p.start[i]-p.start[last+1] <= passingReads*rows
}

// pass has the units up to i decoded, and returns what is closed when that one is.
func (p *Split) pass(i int, rows int64) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	next, last := i, i
	before := make(chan struct{})
	close(before)
	if n := len(p.passing); p.goesOn(i, rows) {
		next, before = p.passing[n-1].unit+1, p.passing[n-1].done
		if i > p.passing[0].unit {
			last = min(i+1, len(p.units)-1)
		}
	} else {
		p.passing = nil
	}
	for ; next <= last; next++ {
		u, after, done := p.units[next], before, make(chan struct{})
		p.set.prefetching.Go(func() {
			defer close(done)
			if !p.set.anyOrder {
				<-after
			}
			p.set.cache.get(p.set.background, u) // whoever needs it meets the error again
		})
		p.passing, before = append(p.passing, passing{next, done}), done
	}
	done := p.passing[i-p.passing[0].unit].done
	p.passing = p.passing[max(0, len(p.passing)-2*passingMax):]
	return done
}
