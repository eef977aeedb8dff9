package dataset

import (
	"container/list"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// cache keeps decoded blocks, at most capacity bytes of them, and drops those
// that were not used for longest. One block is decoded by one goroutine at a
// time; others that want it wait.
type cache struct {
	capacity int64
	decode   func(context.Context, *unit) (*block.Block, error)

	hits, misses, evictions atomic.Int64

	// mu guards what follows and every unit's entry.
	mu   sync.Mutex
	used int64
	// reserved is the part of the capacity that is set aside for blocks outside the cache.
	reserved int64
	// recent has the cached entries, the one that was used last in front.
	recent list.List
}

// entry is a unit's place in the cache.
type entry struct {
	place *list.Element
	// block is nil when the unit is not cached.
	block *block.Block
	// loading is not nil while someone decodes the unit; closed when done.
	loading chan struct{}
}

// peek returns the unit's block if it is cached.
func (c *cache) peek(u *unit) *block.Block {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u.entry.block != nil {
		c.hits.Add(1)
		c.recent.MoveToFront(u.entry.place)
	}
	return u.entry.block
}

// holding is peek for a caller whose look is no use of the block.
func (c *cache) holding(u *unit) *block.Block {
	c.mu.Lock()
	defer c.mu.Unlock()
	return u.entry.block
}

// get returns the unit's block, decoding it if need be.
func (c *cache) get(ctx context.Context, u *unit) (*block.Block, error) {
	for {
		if b := c.peek(u); b != nil {
			return b, nil
		}
		c.mu.Lock()
		if u.entry.block != nil {
			c.mu.Unlock()
			continue
		}
		if wait := u.entry.loading; wait != nil {
			c.mu.Unlock()
			select {
			case <-wait:
				continue // cached now; or the other one failed, and we try ourselves
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		done := make(chan struct{})
		u.entry.loading = done
		c.mu.Unlock()
		return c.load(ctx, u, done)
	}
}

// load decodes a unit and caches it.
func (c *cache) load(ctx context.Context, u *unit, done chan struct{}) (b *block.Block, err error) {
	defer func() {
		c.mu.Lock()
		u.entry.loading = nil
		if b != nil && err == nil {
			c.insert(u, b)
		}
		c.mu.Unlock()
		close(done)
	}()
	c.misses.Add(1)
	return c.decode(ctx, u)
}

// offer caches a block only if it fits beside what is there, and reports whether it does.
func (c *cache) offer(u *unit, b *block.Block) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lacks(u, b.Bytes()) {
		c.insert(u, b)
	}
	return u.entry.block != nil
}

// wants reports whether offer would take the block of an indexed unit.
func (c *cache) wants(u *unit) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lacks(u, u.bytes)
}

// lacks reports whether a unit is neither cached nor being decoded, and so many bytes are free. mu is held.
func (c *cache) lacks(u *unit, bytes int64) bool {
	return u.entry.block == nil && u.entry.loading == nil && c.reserved+c.used+bytes <= c.capacity
}

// insert links a block as the one used last and makes room for it. A block
// larger than the whole cache is kept alone: dropping it at once would decode
// it again for every read. mu is held.
func (c *cache) insert(u *unit, b *block.Block) {
	size := b.Bytes()
	c.makeRoom(size)
	u.entry.place, u.entry.block = c.recent.PushFront(&u.entry), b
	c.used += size
}

// makeRoom drops blocks until so many bytes are free, or none is left. mu is held.
func (c *cache) makeRoom(bytes int64) {
	for c.reserved+c.used+bytes > c.capacity && c.recent.Len() > 0 {
		old := c.recent.Remove(c.recent.Back()).(*entry)
		c.used -= old.block.Bytes()
		old.block = nil
		c.evictions.Add(1)
	}
}

// reserve sets aside so many bytes, in place of what was before, but at most half of the capacity.
func (c *cache) reserve(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reserved = min(bytes, c.capacity/2)
	c.makeRoom(0)
}

// release takes the block of a unit out of the cache, and returns the bytes that it took there.
func (c *cache) release(u *unit) (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u.entry.block == nil {
		return 0
	}
	bytes = u.entry.block.Bytes()
	c.recent.Remove(u.entry.place)
	c.used -= bytes
	u.entry.block = nil
	return bytes
}

// drop empties the cache.
func (c *cache) drop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.recent.Len() > 0 {
		c.recent.Remove(c.recent.Back()).(*entry).block = nil
	}
	c.used = 0
}

// unit is a unit of a source with its place in a set.
type unit struct {
	*source.Unit
	// split and number name the unit: the number-th of its split.
	split  string
	number int
	// sibling has the same records' rows of the other held-out split, or is nil. One decoding yields both.
	sibling *unit
	// fileRecords are those of its file. census is set while it is counted, and counted are the Rows of that.
	fileRecords int64
	census      *encode.Census
	counted     int
	// splits has the split of each record, once a unit with held-out records is counted.
	splits []uint8

	// What follows is known after indexing.

	rows      int // without bad ones
	positives int64
	bytes     int64 // of the decoded block
	sum       xxh3.Uint128
	marks     [4]uint16 // see block.Block.Marks; of the training split

	entry entry // guarded by cache.mu
	// disk is where the block is when memory has no room for it; whoever loads the entry
	// has it alone.
	disk spilled
	// passed is where the first pass has left the block on disk. It never changes.
	passed spilled
	// decoded says that the entry has been loaded before, and is guarded as disk is.
	decoded bool
}

// getAll returns the blocks of the units, and decodes on all cores. Of several errors, it reports the first in the files.
func (c *cache) getAll(ctx context.Context, units []*unit) ([]*block.Block, error) {
	return eachBlock(units, func(u *unit) (*block.Block, error) { return c.get(ctx, u) })
}

// eachBlock is getAll for any way of getting a block.
func eachBlock(units []*unit, get func(*unit) (*block.Block, error)) ([]*block.Block, error) {
	blocks := make([]*block.Block, len(units))
	runs := cutIntoRuns(units, runtime.GOMAXPROCS(0))
	_, err := parallel.Map(len(runs), len(runs), func(run int) (none struct{}, err error) {
		for _, i := range runs[run] {
			if blocks[i], err = get(units[i]); err != nil {
				break
			}
		}
		return none, err
	})
	return blocks, err
}

// cutIntoRuns divides the indexes of the units into a bounded number of runs. Each is in the order of the files, so that a
// reader goes on where it is. Siblings stay in one run, because two threads would both decode their records.
func cutIntoRuns(units []*unit, most int) (runs [][]int) {
	rest := numbering.UpTo(len(units))
	slices.SortStableFunc(rest, func(a, b int) int { return units[a].number - units[b].number })
	for len(rest) > 0 {
		end := (len(rest)-1)/(most-len(runs)) + 1
		for end < len(rest) && units[rest[end]].number == units[rest[end-1]].number {
			end++
		}
		runs = append(runs, rest[:end])
		rest = rest[end:]
	}
	return runs
}
