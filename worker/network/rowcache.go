package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/shard"
)

// rowCacheBytes is the size at which a Scorer empties its cache of rows before the next batch.
const rowCacheBytes = 4 << 20

// CacheRows lets the Scorer of a compact model keep the rows that it has decoded, since most values come again. They are
// padded to one width, so that the input is gathered as fast as from one shared table. Models whose fields have
// sequences or several parts go without. gather decodes rows.
func (s *Scorer) CacheRows(gather func(table int, dst []float32, keys []shard.Key)) {
	net := s.net
	if len(net.Plan.Tables) == 0 || net.Plan.HasSequences() || len(net.ofRows)+len(net.ofInput) > 0 ||
		slices.ContainsFunc(net.Plan.Tables, func(of embedding.Table) bool { return of.Precision != embedding.F32 }) ||
		slices.ContainsFunc(net.Plan.Fields, func(parts []embedding.Part) bool { return len(parts) > 1 || len(parts) == 1 && len(parts[0].Dims) > 0 }) {
		return
	}
	stored, key := []float32(nil), make([]shard.Key, 1)
	s.decode = gather
	s.rows = &rowCache{read: func(row []float32, field int32, k shard.Key) {
		for _, part := range net.Plan.Fields[field] {
			stored, key[0] = Grow(stored, net.Plan.Tables[part.Table].Width), part.Key.Row(k)
			gather(part.Table, stored, key)
			for c, piece := range part.Pieces {
				copy(row[piece.At:], stored[piece.Off:][:piece.Width])
				row = row[net.Plan.Columns[c].Width:]
			}
		}
	}}
	for _, c := range net.Plan.Columns {
		s.rows.width += c.Width
	}
}

// rowCache is a hash table of rows. The owner of a key is its field.
type rowCache struct {
	width  int
	slots  []cachedKey // at most half full
	values []float32   // row 0 is unused
	// read writes the row of a key into zeros.
	read func(row []float32, owner int32, k shard.Key)
}

type cachedKey struct {
	key        shard.Key
	owner, row int32
}

func (c *rowCache) bytes() int { return 16*len(c.slots) + 4*len(c.values) }

func (c *rowCache) reset() {
	c.slots, c.values = append(c.slots[:0], make([]cachedKey, min(max(64, len(c.slots)), rowCacheBytes/64))...), Grow(c.values, c.width)
}

// slot returns that of a key, or the free one where it belongs.
func (c *rowCache) slot(owner int32, k shard.Key) *cachedKey {
	for at := uint64(k) * 0x9e3779b97f4a7c15 >> 32; ; at++ {
		if s := &c.slots[at&uint64(len(c.slots)-1)]; s.key == k && s.owner == owner || s.row == 0 {
			return s
		}
	}
}

// add reads the row of a new key.
func (c *rowCache) add(owner int32, k shard.Key) int32 {
	added := cachedKey{k, owner, int32(len(c.values) / c.width)}
	if before := c.slots; 2*int(added.row) > len(before) {
		c.slots = make([]cachedKey, 2*len(before))
		for _, s := range before {
			if s.row != 0 {
				*c.slot(s.owner, s.key) = s
			}
		}
	}
	*c.slot(owner, k) = added
	c.values = append(c.values, make([]float32, c.width)...)
	c.read(c.values[len(c.values)-c.width:], owner, k)
	return added.row
}

// find sets the row of each key. Those from offsets[i] to offsets[i+1] belong to so many owners in turn.
func (c *rowCache) find(index []int32, keys []shard.Key, offsets []int32, owners int32) {
	owner, o := int32(0), offsets[0]
	for _, next := range offsets[1:] {
		for ; o < next; o++ {
			if index[o] = c.slot(owner, keys[o]).row; index[o] == 0 {
				index[o] = c.add(owner, keys[o])
			}
		}
		if owner++; owner == owners {
			owner = 0
		}
	}
}

// gatherCached fills the model's input by way of the caches.
func (s *Scorer) gatherCached() {
	net, data, statistics := s.net, &s.slot.Data, &s.slot.statistics
	if bytes := s.rows.bytes(); bytes == 0 || bytes > rowCacheBytes {
		s.rows.reset()
	}
	if len(net.Plan.Counters) > 0 {
		net.expand(&s.slot)
	}
	for i, keys := range statistics.keys {
		r := &statistics.counters[i]
		r.oneByOne(keys, embedding.CounterWidth, nil, 0)
		// Most values of a cross are rare, so a cache would only slow their counts down.
		s.decode(len(net.Plan.Tables)+i, r.values, keys)
	}
	s.index = Grow(s.index, len(data.Keys))
	s.rows.find(s.index, data.Keys, data.Offsets, int32(data.Fields))
	net.weigh(&s.slot)
	net.input = net.Plan.Room(net.input, s.slot.samples())
	off := 0
	for c, of := range net.Plan.Columns {
		layer.Gather(net.input[c], data.N, data.Fields, of.Width, s.rows.values, s.rows.width, off, s.index, data.Offsets, data.Weights)
		off += of.Width
	}
}
