package network

import (
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A first training numbers its records before the first step, block by block, and the numbers then replace the decoded blocks. No
// step hashes a key, sorts, or searches a bin. A block goes through these steps:
//
//  1. The different keys of each field get their numbers in the split. A rare value gets the number of its field's common row.
//  2. The cells are written as words with these numbers (index.go). A quantile field keeps only its position among the edges,
//     which a recall turns into its up to three words.
//
// A record with the fields price (quantile), user and tags then looks like this:
//
//	label | edge share | u1 a b | 1 .5 .5
//	        price        words    weights, unless all of the block are 1
//
// Records with statistics or histories are kept as their lanes pass instead (Keep), because these depend on the parameter servers.

// binnedField is a quantile field of numbered records.
type binnedField struct {
	field int
	// after is the number of other fields between the quantile field before it and this one.
	after int
	keys  *dataset.Bins[shard.Key]
	// words has twice the split's number of each key. Each sort sets it.
	words dataset.Bins[uint32]
}

// positionCells is how many cells of a record a quantile field takes.
const positionCells = 2

var errNoRoom = errors.New("the numbered records do not fit")

// Number fills a cache with a share of the training split, and reports whether that fits into room bytes. frequent may be nil.
func (net *Network) Number(ctx context.Context, cache *RecordCache, room int64, share dataset.Share, frequent *Frequent) (fits bool, err error) {
	cache.mu.Lock()
	before := cache.room
	cache.room = max(before, min(room, roomMax))
	cache.mu.Unlock()

	numberers := make([]blockNumberer, runtime.GOMAXPROCS(0))
	rows := share.Rows()
	var began atomic.Bool
	err = share.Hand(ctx, func(thread int, records *dataset.Records) error {
		records.Rest.Relative(net.cfg.Data.MeanWeight())
		n := &numberers[thread]
		n.fields, n.records = net.lines.fields, records
		n.findValues(frequent)
		if !n.keep(cache, net.train, rows) {
			return errNoRoom
		}
		began.Store(true)
		return nil
	})
	if !errors.Is(err, errNoRoom) {
		return err == nil, err
	}
	if !began.Load() { // the decoded blocks stay
		cache.mu.Lock()
		defer cache.mu.Unlock()
		cache.room = before
	}
	return false, nil
}

// blockNumberer has the memory with which one thread numbers blocks.
type blockNumberer struct {
	fields  *fieldTables
	records *dataset.Records

	// values are the block's different values with a row of their own, and numbers has the split's number for each.
	values  []value
	numbers []uint32
	columns []numberedColumn // by field

	table   dedup
	own     []value
	rowless []bool
	cursors []int32
}

// numberedColumn leads from the occurrences of a field to blockNumberer.values.
type numberedColumn struct {
	// index has the place in places of each occurrence.
	index []int32
	// places has the place in values of each different key.
	places []uint32
	// collected is the memory of index for a block without a dictionary.
	collected []int32
}

// findValues sets the values of a block, and its columns.
func (n *blockNumberer) findValues(frequent *Frequent) {
	f := n.fields
	n.values = append(n.values[:0], f.common...)
	n.columns = Grow(n.columns, len(n.records.Fields))
	for field := range n.records.Fields {
		from, to := &n.records.Fields[field], &n.columns[field]
		if from.Bins != nil {
			continue
		}
		keys := from.Keys
		to.index = from.Index
		if len(from.Index) == 0 {
			keys = n.collect(to, keys)
		}
		n.own = n.own[:0]
		for _, k := range keys {
			n.own = append(n.own, f.valueOf(k, field))
		}
		n.rowless = frequent.rowless(n.rowless, n.own, f)
		to.places = Grow(to.places, len(keys))
		for i, v := range n.own {
			to.places[i] = f.commonAt[field]
			if !n.rowless[i] {
				to.places[i] = uint32(len(n.values))
				n.values = append(n.values, v)
			}
		}
	}
}

// collect makes the dictionary of a column that has none, and returns its keys.
func (n *blockNumberer) collect(to *numberedColumn, keys []shard.Key) []shard.Key {
	to.collected = Grow(to.collected, len(keys))
	n.table.begin(len(to.places))
	n.table.collect(to.collected, keys)
	for o := range to.collected {
		to.collected[o]--
	}
	to.index = to.collected
	return n.table.first[1:]
}

// keep adds the block to the cache, and reports whether there was room. The share has the given number of rows.
func (n *blockNumberer) keep(cache *RecordCache, of *dataset.Split, rows int64) bool {
	lane := n.layOut()
	cache.numbers.RLock()
	defer cache.numbers.RUnlock()
	split := n.number(cache, of, rows, lane)
	if split == nil {
		return false
	}
	lane.packed = make([]float32, lane.starts[n.records.Rest.N]) // in the memory of released blocks
	n.fill(lane)

	cache.mu.Lock()
	defer cache.mu.Unlock()
	split.add(lane, func(sample int) uint64 { return uint64(n.records.First) + uint64(sample) })
	return true
}

// layOut returns the lane for the block's records, without their memory.
func (n *blockNumberer) layOut() *keptLane {
	rest := &n.records.Rest
	lane := &keptLane{starts: make([]int32, rest.N+1)}
	lane.keepExtras(rest)
	var single int32
	for i := range n.records.Fields {
		switch c := &n.records.Fields[i]; {
		case c.Bins != nil:
			lane.binned++
			continue
		case len(c.Starts) == 0:
			single++
		default:
			for r, start := range c.Starts {
				lane.starts[r] += start
			}
		}
		lane.weighted = lane.weighted || len(n.records.Fields[i].Weights) > 0
	}
	for r, listed := range lane.starts {
		lane.starts[r] = lane.cellsBefore(int32(r), listed+int32(r)*single)
	}
	return lane
}

// number sets the split's numbers of the block's values, and returns the split. It is nil if there is no room.
func (n *blockNumberer) number(cache *RecordCache, of *dataset.Split, rows int64, lane *keptLane) *keptSplit {
	cache.mu.Lock()
	defer cache.mu.Unlock()
	split := cache.admit(of, rows, lane)
	if split == nil {
		return nil
	}
	before := len(split.values)
	if split.binned == nil {
		split.binned = binnedFields(n.records.Fields)
		split.numberBins(n.fields)
	}
	n.numbers = split.all(n.numbers, n.values)
	if !cache.charge(4*int64(lane.starts[len(lane.starts)-1]) + valueBytes*int64(len(split.values)-before)) {
		return nil
	}
	return split
}

func binnedFields(columns []dataset.Column) (binned []binnedField) {
	after := 0
	for field := range columns {
		if bins := columns[field].Bins; bins != nil {
			binned = append(binned, binnedField{field: field, after: after, keys: bins})
			after = 0
		} else {
			after++
		}
	}
	return binned
}

// numberBins sets the words of the quantile fields.
func (k *keptSplit) numberBins(fields *fieldTables) {
	for i := range k.binned {
		b := &k.binned[i]
		k.reserve(len(b.keys.Edges) + dataset.BinValues)
		b.words = dataset.MapBins(b.keys, func(key shard.Key) uint32 { return k.of(fields.valueOf(key, b.field)) << 1 })
	}
}

// fill writes the records of the block, field by field.
func (n *blockNumberer) fill(lane *keptLane) {
	cells := asWords(lane.packed)
	starts := lane.starts[:n.records.Rest.N]
	for r, label := range n.records.Rest.Labels {
		lane.packed[starts[r]] = label
	}
	head := int32(1)
	for i := range n.records.Fields {
		if c := &n.records.Fields[i]; c.Bins != nil {
			for r, p := range c.Positions {
				cells[starts[r]+head], cells[starts[r]+head+1] = uint32(p.Edge), math.Float32bits(p.Share)
			}
			head += positionCells
		}
	}
	n.cursors = append(n.cursors[:0], starts...)
	for r := range n.cursors {
		n.cursors[r] += head
	}
	for field := range n.records.Fields {
		if c := &n.records.Fields[field]; c.Bins == nil {
			n.fillField(lane, c, &n.columns[field])
		}
	}
}

// fillField writes the words and the weights of a field at the cursors, and advances these.
func (n *blockNumberer) fillField(lane *keptLane, c *dataset.Column, numbered *numberedColumn) {
	words := numbered.places
	for i, place := range words {
		words[i] = n.numbers[place] << 1
	}
	cells, cursors := asWords(lane.packed), n.cursors
	if len(c.Starts) == 0 && !lane.weighted {
		for r, i := range numbered.index {
			cells[cursors[r]] = words[i] | 1
			cursors[r]++
		}
		return
	}
	for r := range cursors {
		lo, hi := int32(r), int32(r+1)
		if len(c.Starts) > 0 {
			lo, hi = c.Starts[r], c.Starts[r+1]
		}
		first := cursors[r]
		for o, i := range numbered.index[lo:hi] {
			cells[first+int32(o)] = words[i]
		}
		cells[first] |= 1
		cursors[r] += hi - lo
		if !lane.weighted {
			continue
		}
		// The weights follow the words, of which a record has as many.
		weights := lane.packed[first+(lane.starts[r+1]-lane.starts[r]-lane.head())/2:][:hi-lo]
		if len(c.Weights) > 0 {
			copy(weights, c.Weights[lo:hi])
		} else {
			setOnes(weights)
		}
	}
}

var ones = slices.Repeat([]float32{1}, 64)

func setOnes(weights []float32) {
	for len(weights) > 0 {
		weights = weights[copy(weights, ones):]
	}
}
