package trainer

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
	t := s.t
	if len(t.plan.Tables) == 0 || t.plan.HasSequences() || len(t.ofRows)+len(t.ofInput) > 0 ||
		slices.ContainsFunc(t.plan.Tables, func(of embedding.Table) bool { return of.Precision != embedding.F32 }) ||
		slices.ContainsFunc(t.plan.Fields, func(parts []embedding.Part) bool { return len(parts) > 1 || len(parts) == 1 && len(parts[0].Dims) > 0 }) {
		return
	}
	stored, key := []float32(nil), make([]shard.Key, 1)
	s.decode = gather
	s.rows = &rowCache{read: func(row []float32, field int32, k shard.Key) {
		for _, part := range t.plan.Fields[field] {
			stored, key[0] = grow(stored, t.plan.Tables[part.Table].Width), part.Key.Row(k)
			gather(part.Table, stored, key)
			for c, piece := range part.Pieces {
				copy(row[piece.At:], stored[piece.Off:][:piece.Width])
				row = row[t.plan.Columns[c].Width:]
			}
		}
	}}
	for _, c := range t.plan.Columns {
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
	c.slots, c.values = append(c.slots[:0], make([]cachedKey, min(max(64, len(c.slots)), rowCacheBytes/64))...), grow(c.values, c.width)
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

// find sets the row of each key. Those from offsets[i] to offsets[i+1] belong to the owners [first, end) in turn.
func (c *rowCache) find(index []int32, keys []shard.Key, offsets []int32, first, end int32) {
	owner, o := first, offsets[0]
	for _, next := range offsets[1:] {
		for ; o < next; o++ {
			if index[o] = c.slot(owner, keys[o]).row; index[o] == 0 {
				index[o] = c.add(owner, keys[o])
			}
		}
		if owner++; owner == end {
			owner = first
		}
	}
}

// gatherCached fills the model's input by way of the caches.
func (s *Scorer) gatherCached() {
	t, data, statistics := s.t, &s.s.data, &s.s.statistics
	if bytes := s.rows.bytes(); bytes == 0 || bytes > rowCacheBytes {
		s.rows.reset()
	}
	if len(t.plan.Counters) > 0 {
		t.expand(&s.s)
	}
	for i, keys := range statistics.keys {
		r := &statistics.counters[i]
		r.oneByOne(keys, embedding.CounterWidth, nil, 0)
		// Most values of a cross are rare, so a cache would only slow their counts down.
		s.decode(len(t.plan.Tables)+i, r.values, keys)
	}
	s.index = grow(s.index, len(data.Keys))
	s.rows.find(s.index, data.Keys, data.Offsets, 0, int32(data.Fields))
	t.weigh(&s.s)
	t.input = t.plan.Room(t.input, s.s.samples())
	off := 0
	for c, of := range t.plan.Columns {
		layer.Gather(t.input[c], data.N, data.Fields, of.Width, s.rows.values, s.rows.width, off, s.index, data.Offsets, data.Weights)
		off += of.Width
	}
}
