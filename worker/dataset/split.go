package dataset

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/order"
)

// Split is one part of the data: train, valid or test.
type Split struct {
	set   *Set
	name  string
	units []*unit
	// sizes and start are the rows of each unit and before each.
	sizes []int
	start []int64
	// parts are the first unit of every part, then the number of units; see Parts.
	parts     []int
	positives int64
	bytes     int64

	gathers sync.Pool

	// mu guards what follows.
	mu sync.Mutex
	// shuffles are the epochs used last, the last one first.
	shuffles []*order.Shuffle
	// ahead is the window that is or was read ahead.
	ahead       windowID
	aheadActive bool
	// order is the one that Order returned last.
	order *Order
	// passing are the units that Read has asked for last in a shared set, in their order.
	passing []passing
}

// windowID names a window of an epoch.
type windowID struct {
	shuffle *order.Shuffle
	window  int
}

// shufflesMax is how many epochs' orders are kept: workers may be in two at a
// time, and an evaluation between them in a third.
const shufflesMax = 4

// finish computes what follows from the units.
func (p *Split) finish() {
	p.start = make([]int64, 1, len(p.units)+1)
	for _, u := range p.units {
		p.sizes = append(p.sizes, u.rows)
		p.start = append(p.start, p.start[len(p.start)-1]+int64(u.rows))
		p.positives += u.positives
		p.bytes += u.bytes
	}
	p.cut()
	p.gathers.New = func() any { return new(gather) }
}

// Rows returns the number of good records.
func (p *Split) Rows() int64 { return p.start[len(p.units)] }

// Positives returns how many rows have label 1. It is known if the first label is binary.
func (p *Split) Positives() (int64, bool) {
	return p.positives, len(p.set.schema.Tasks) == 0 || p.set.schema.Tasks[0].Binary && !p.set.schema.Retrieval
}

// Read fills dst with the rows [lo, hi) in the order of the files. They are for scoring, so a field with a scoring value has that.
func (p *Split) Read(ctx context.Context, dst *Batch, lo, hi int64) error {
	return p.readBy(ctx, p.inOrder(hi-lo), dst, lo, hi)
}

// fetcher returns the block of a split's unit.
type fetcher func(ctx context.Context, unit int) (*block.Block, error)

// alone is the fetcher for a reader that does not go on to the next unit.
func (p *Split) alone(ctx context.Context, unit int) (*block.Block, error) {
	return p.set.cache.get(ctx, p.units[unit])
}

func (p *Split) readBy(ctx context.Context, fetch fetcher, dst *Batch, lo, hi int64) error {
	if err := p.readRawBy(ctx, fetch, dst, lo, hi); err != nil {
		return err
	}
	p.set.fixed.Apply(dst)
	return p.set.deliver(dst)
}

func (p *Split) readRaw(ctx context.Context, dst *Batch, lo, hi int64) error {
	return p.readRawBy(ctx, p.inOrder(hi-lo), dst, lo, hi)
}

func (p *Split) readRawBy(ctx context.Context, fetch fetcher, dst *Batch, lo, hi int64) error {
	if err := p.check(lo, hi); err != nil {
		return err
	}
	block.Reset(dst, int(hi-lo), len(p.set.schema.Fields))
	for i := sort.Search(len(p.units), func(i int) bool { return p.start[i+1] > lo }); lo < hi; i++ {
		b, err := fetch(ctx, i)
		if err != nil {
			return fmt.Errorf("read rows of %s: %w", p.name, err)
		}
		for end := min(hi, p.start[i+1]); lo < end; lo++ {
			b.AppendRow(dst, int(lo-p.start[i]))
		}
	}
	for r, group := range dst.Groups {
		if group == uint64(p.set.schema.Group.Hash.Missing()) { // all guests together would be one large group
			dst.Groups[r] = block.OwnGroup(hi - int64(dst.N-r))
		}
	}
	return nil
}

// ReadEpoch fills dst with the rows at positions [lo, hi) of an epoch's order.
// Every row has one position in every epoch; the rows of a position do not
// depend on how the positions are cut into reads.
func (p *Split) ReadEpoch(ctx context.Context, dst *Batch, seed, epoch uint64, lo, hi int64) error {
	if err := p.check(lo, hi); err != nil {
		return err
	}
	block.Reset(dst, int(hi-lo), len(p.set.schema.Fields))
	if lo == hi {
		return p.set.deliver(dst)
	}
	order := p.shuffle(seed, epoch)
	g := p.gathers.Get().(*gather)
	defer func() {
		clear(g.blocks) // the pool must not keep them in memory
		p.gathers.Put(g)
	}()
	g.locate(order, lo, hi)
	if err := g.fetch(ctx, p, order); err != nil {
		return fmt.Errorf("read rows of %s: %w", p.name, err)
	}
	g.fill(dst)
	p.readAhead(order, hi-1)
	return p.set.deliver(dst)
}

// check refuses a range that the split does not have.
func (p *Split) check(lo, hi int64) error {
	if lo < 0 || lo > hi || hi > p.Rows() {
		return fmt.Errorf("read rows [%d, %d) of %s, which has %d: %w", lo, hi, p.name, p.Rows(), ErrRange)
	}
	return nil
}

// shuffle returns the order of an epoch.
func (p *Split) shuffle(seed, epoch uint64) *order.Shuffle {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, q := range p.shuffles {
		if q.Seed == seed && q.Epoch == epoch {
			copy(p.shuffles[1:i+1], p.shuffles[:i])
			p.shuffles[0] = q
			return q
		}
	}
	q := order.New(p.sizes, p.parts, p.set.windowRows, seed, epoch)
	q.Run = p.set.runRows
	p.shuffles = slices.Insert(p.shuffles, 0, q)
	p.shuffles = p.shuffles[:min(len(p.shuffles), shufflesMax)]
	return q
}

// gather is the memory of one ReadEpoch.
type gather struct {
	// first is the place of blocks[0].
	first int
	// blocks are those of the places the rows come from, else nil.
	blocks []*block.Block
	wanted []bool
	rows   []spot
	// order has the places in rows, block after block, and starts where those of each begin.
	order, starts []int32
}

// spot is a row: blocks index and row within the block.
type spot struct{ place, row int32 }

// locate computes where the rows at positions [lo, hi) are.
func (g *gather) locate(order *order.Shuffle, lo, hi int64) {
	w := order.WindowOf(lo)
	g.first = int(order.Window[w])
	last := int(order.Window[order.WindowOf(hi-1)+1])
	g.blocks = slices.Grow(g.blocks[:0], last-g.first)[:last-g.first]
	g.wanted = slices.Grow(g.wanted[:0], len(g.blocks))[:len(g.blocks)]
	clear(g.wanted)
	g.rows = slices.Grow(g.rows[:0], int(hi-lo))
	for ; lo < hi; w++ {
		c := order.Enter(w)
		c.Locate(lo, min(hi, c.To), func(at, row int) {
			g.wanted[at-g.first] = true
			g.rows = append(g.rows, spot{int32(at - g.first), int32(row)})
		})
		lo = c.To
	}
}

// fetch gets the blocks the rows come from; those that are not cached are
// decoded on all cores.
func (g *gather) fetch(ctx context.Context, p *Split, order *order.Shuffle) error {
	var absent []int
	var units []*unit
	for i, wanted := range g.wanted {
		if !wanted {
			continue
		}
		u := p.units[order.Units[g.first+i]]
		if g.blocks[i] = p.set.cache.peek(u); g.blocks[i] == nil {
			absent, units = append(absent, i), append(units, u)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	blocks, err := p.set.cache.getAll(ctx, units)
	for i, at := range absent {
		g.blocks[at] = blocks[i]
	}
	return err
}

// fill appends the rows to an empty batch.
func (g *gather) fill(dst *Batch) {
	if slices.ContainsFunc(g.blocks, func(b *block.Block) bool { return b != nil && b.Index == nil }) {
		for n, at := range g.rows {
			if n+indexAhead < len(g.rows) {
				g.prefetch(g.rows[n+indexAhead], g.rows[n+keysAhead])
			}
			g.blocks[at.place].AppendRow(dst, int(at.row))
		}
		return
	}
	// Where a row goes is known. Block after block, the different values of one stay in the
	// processor's cache.
	g.sort()
	block.Lengthen(dst)
	for n, i := range g.order {
		if n+indexAhead < len(g.order) {
			g.prefetch(g.rows[g.order[n+indexAhead]], g.rows[g.order[n+keysAhead]])
		}
		g.blocks[g.rows[i].place].SetRow(dst, int(i), int(g.rows[i].row))
	}
}

// So many rows before its turn, a row's index is prefetched, and then its keys.
const indexAhead, keysAhead = 8, 3

func (g *gather) prefetch(index, keys spot) {
	g.blocks[index.place].PrefetchIndex(int(index.row))
	g.blocks[keys.place].PrefetchKeys(int(keys.row))
}

// sort fills order by counting.
func (g *gather) sort() {
	g.starts = slices.Grow(g.starts[:0], len(g.blocks)+1)[:len(g.blocks)+1]
	clear(g.starts)
	for _, at := range g.rows {
		g.starts[at.place+1]++
	}
	for i := range g.blocks {
		g.starts[i+1] += g.starts[i]
	}
	g.order = slices.Grow(g.order[:0], len(g.rows))[:len(g.rows)]
	for i, at := range g.rows {
		g.order[g.starts[at.place]] = int32(i)
		g.starts[at.place]++
	}
}
