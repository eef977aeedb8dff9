package dataset

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/order"
)

// Order is the sample order of a job: which row of the training split stands at each position of an epoch. It is safe for
// concurrent use.
type Order struct {
	split        *Split
	batch, lanes int
	// again says that there are several epochs, so that decoded rows are worth keeping.
	again bool
	// deals has the order of every part in which lanes have their own rows, and nil for the others.
	deals []func() *order.Deal

	mu sync.Mutex
	// open has the windows that a lane is in or comes to next, in their order.
	open [][]*laneWindow
}

// dealtUnitsMin is how many units a file in the order of time must have for every lane to be dealt. The lanes of a smaller one
// would read the same units anyway.
const dealtUnitsMin = 2

// Order returns the sample order of a job whose training split this is.
func (p *Split) Order(j *job.Job) *Order {
	t := &j.Spec.Train
	o := &Order{split: p, batch: t.BatchSize, lanes: t.Lanes, again: t.Epochs > 1, deals: make([]func() *order.Deal, len(p.parts)-1), open: make([][]*laneWindow, t.Lanes)}
	if j.Spec.Data.ShuffleVersion < job.ShuffleByLane || p.Rows() <= p.set.windowRows {
		return o
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if was := p.order; was != nil && was.batch == o.batch && was.lanes == o.lanes && was.again == o.again {
		return was // a worker goes on where it was before a validation
	}
	for part := range o.deals {
		units := p.units[p.parts[part]:p.parts[part+1]]
		if len(o.deals) > 1 && len(units) < dealtUnitsMin*o.lanes {
			continue
		}
		o.deals[part] = sync.OnceValue(func() *order.Deal {
			all := make([]order.Unit, len(units))
			for i, u := range units {
				all[i] = order.Unit{Rows: u.rows, Positives: int(u.positives), Marks: u.marks}
			}
			d := order.NewDeal(all, o.batch, o.lanes, p.set.windowRows)
			d.Run = p.set.runRows
			p.set.log.Debug("the lanes read their own records", "part", part+1, "streams_per_lane", d.Streams())
			return d
		})
	}
	if !o.again && p.set.shared() && p.set.bytes() > p.set.cache.capacity { // see fetch
		p.set.cache.reserve(2 * p.windowBytes())
	}
	p.order = o
	return o
}

// ByLane reports whether every lane has the same rows in all epochs.
func (o *Order) ByLane() bool {
	return !slices.ContainsFunc(o.deals, func(deal func() *order.Deal) bool { return deal == nil })
}

// partOf returns the part of a position, and the positions [lo, hi) that it has.
func (o *Order) partOf(pos int64) (part int, lo, hi int64) {
	p := o.split
	part = sort.Search(len(o.deals), func(i int) bool { return p.start[p.parts[i+1]] > pos })
	return part, p.start[p.parts[part]], p.start[p.parts[part+1]]
}

// ReadEpoch fills dst with the rows at the positions [lo, hi) of an epoch, which are of one part. It is fastest for what
// job.Sequence gives a lane, step after step.
func (o *Order) ReadEpoch(ctx context.Context, dst *Batch, seed, epoch uint64, lo, hi int64) error {
	p := o.split
	if err := p.check(lo, hi); err != nil || lo == hi {
		return p.ReadEpoch(ctx, dst, seed, epoch, lo, hi)
	}
	part, first, end := o.partOf(lo)
	if o.deals[part] == nil {
		return p.ReadEpoch(ctx, dst, seed, epoch, lo, hi)
	}
	if hi > end {
		return fmt.Errorf("read rows [%d, %d) of %s, which are of two files in the order of time: %w", lo, hi, p.name, ErrRange)
	}
	block.Reset(dst, int(hi-lo), len(p.set.schema.Fields))
	g := p.gathers.Get().(*gather)
	defer func() {
		clear(g.blocks) // the pool must not keep them in memory
		p.gathers.Put(g)
	}()
	g.blocks, g.rows = g.blocks[:0], g.rows[:0]
	for deal := o.deals[part](); lo < hi; {
		lane, at, n := deal.Place(lo - first)
		w := o.enter(windowAt{part, deal.WindowOf(lane, at)}, lane, at+min(n, hi-lo))
		if err := w.wait(ctx); err != nil {
			o.forget(lane, w)
			return fmt.Errorf("read rows of %s: %w", p.name, err)
		}
		n = min(n, hi-lo, w.To-at)
		stream := w.Stream(seed, epoch, first, lane)
		w.Locate(stream, at, at+n, func(slice, row int) {
			g.rows = append(g.rows, spot{int32(len(g.blocks) + slice), int32(row)})
		})
		g.blocks, lo = append(g.blocks, w.blocks...), lo+n
	}
	g.fill(dst)
	return p.set.deliver(dst)
}

// Locate is Split.LocateRow for the row at a position of an epoch.
func (o *Order) Locate(ctx context.Context, seed, epoch uint64, position int64) (string, error) {
	p := o.split
	if err := p.check(position, position+1); err != nil {
		return "", err
	}
	return p.LocateRow(ctx, int64(o.RowNumbers(nil, seed, epoch, position, position+1)[0]))
}

// windowAt names a window of a lane. It has the same rows in every epoch.
type windowAt struct{ part, window int }

// laneWindow is a window with the blocks of its slices, which it holds whatever the cache does.
type laneWindow struct {
	*order.Window
	at windowAt
	// done is closed when blocks or err are set.
	done   chan struct{}
	blocks []*block.Block
	err    error
}

func (w *laneWindow) wait(ctx context.Context) error {
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// enter returns a window of a lane that is read up to the lane's row end. Past its middle, the one before is let go and
// the next one is begun.
func (o *Order) enter(at windowAt, lane int, end int64) *laneWindow {
	o.mu.Lock()
	defer o.mu.Unlock()
	open := o.open[lane]
	i := slices.IndexFunc(open, func(w *laneWindow) bool { return w.at == at })
	if i < 0 { // the first one, or others have had the lane meanwhile
		open, i = []*laneWindow{o.load(at, lane, nil)}, 0
	}
	w := open[i]
	if 2*end > w.From+w.To {
		if open = slices.Delete(open, 0, i); len(open) == 1 && !w.Last {
			deal := o.deals[at.part]()
			open = append(open, o.load(windowAt{at.part, deal.WindowOf(lane, w.To)}, lane, w))
		}
	}
	o.open[lane] = open
	return w
}

// forget lets a window that has failed be tried again.
func (o *Order) forget(lane int, w *laneWindow) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case <-w.done:
		if w.err != nil {
			o.open[lane] = nil
		}
	default:
	}
}

// load begins to decode a window, after the one before it if there is one. mu is held.
func (o *Order) load(at windowAt, lane int, before *laneWindow) *laneWindow {
	p, s := o.split, o.split.set
	w := &laneWindow{Window: o.deals[at.part]().Window(lane, at.window), at: at, done: make(chan struct{})}
	w.blocks = make([]*block.Block, len(w.Slices))
	units := p.units[p.parts[at.part]:]
	s.prefetching.Go(func() {
		defer close(w.done)
		if before != nil && before.wait(s.background) == nil {
			for i, slice := range w.Slices { // windows begin within units
				if j := slices.IndexFunc(before.Slices, func(b order.Slice) bool { return b.Unit == slice.Unit }); j >= 0 {
					w.blocks[i] = before.blocks[j]
				}
			}
		}
		// Where that saves time, a stream is decoded in its order, so that its reader goes on where it stopped.
		g, ctx := errgroup.WithContext(s.background)
		for lo, hi := 0, 0; lo < len(w.Slices); lo = hi {
			hi = lo + 1
			for !s.anyOrder && hi < len(w.Slices) && w.Slices[hi].Stream == w.Slices[lo].Stream {
				hi++
			}
			from, to := lo, hi
			g.Go(func() (err error) {
				for i := from; i < to && err == nil; i++ {
					if w.blocks[i] == nil {
						w.blocks[i], err = s.fetch(ctx, units[w.Slices[i].Unit], o.again)
					}
				}
				return err
			})
		}
		w.err = g.Wait()
	})
	return w
}

// fetch returns the block of a unit for a lane. Unless it is wanted again, it is not cached.
func (s *Set) fetch(ctx context.Context, u *unit, again bool) (*block.Block, error) {
	if b := s.cache.peek(u); b != nil {
		return b, nil
	}
	select {
	case s.decoders <- struct{}{}:
		defer func() { <-s.decoders }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if again || !s.shared() {
		return s.cache.get(ctx, u)
	}
	s.cache.misses.Add(1)
	if u.passed.Size > 0 {
		if b := s.spill.read(u.passed); b != nil {
			return b, nil
		}
	}
	return s.decode(ctx, u)
}
