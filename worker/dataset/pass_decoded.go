package dataset

import (
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// decodedBlocks are those of a sole worker's first pass, which training need not decode again. The zero value keeps none.
type decodedBlocks struct {
	// spill takes the blocks that memory has no room for, unless it is nil.
	spill *spill

	mu       sync.Mutex // guards what follows during a piece
	room     int64
	inMemory map[xxh3.Uint128]*block.Block
	onDisk   map[xxh3.Uint128]spilled
}

// begin makes room for the blocks of a set. The disk pays only for text, which takes several times as long to decode as to store.
func (d *decodedBlocks) begin(s *Set, text bool) {
	d.room = s.cache.capacity
	d.inMemory = map[xxh3.Uint128]*block.Block{}
	d.onDisk = map[xxh3.Uint128]spilled{}
	if text {
		d.spill = s.spill
	}
}

func (d *decodedBlocks) offer(b *block.Block, sum xxh3.Uint128) {
	if d.hold(b, sum) || d.spill == nil {
		return
	}
	at := d.spill.keep(b)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onDisk[sum] = at
}

// hold keeps a block in memory, and reports whether there was room.
func (d *decodedBlocks) hold(b *block.Block, sum xxh3.Uint128) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if b.Bytes() > d.room {
		return false
	}
	d.room -= b.Bytes()
	d.inMemory[sum] = b
	return true
}

// give hands the units those of their blocks that were kept.
func (d *decodedBlocks) give(units []*unit, to *cache) {
	places, _ := parallel.Map(len(units), source.Decoders(), func(i int) (spilled, error) { // never fails
		if b := d.inMemory[units[i].sum]; b != nil && len(d.onDisk) > 0 { // the cache cannot hold all, and may drop this one too
			return d.spill.keep(b), nil
		}
		return d.onDisk[units[i].sum], nil
	})
	for i, u := range units {
		u.disk, u.passed = places[i], places[i]
		if b := d.inMemory[u.sum]; b != nil {
			to.offer(u, b)
		}
	}
}
