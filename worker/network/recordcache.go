package network

import (
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// RecordCache has the records of a run's splits as numbers of their values, with their transforms and statistics. It is filled
// before the first step (numbered.go), or as the lanes pass (keep.go). Its values are then sorted once (sortkept.go), and each
// later group recalls its records (recall.go).
//
// A recalled group pushes the same keys, counts and gradients as one that was read, so the model does not depend on the cache.
// It is safe for concurrent use.
type RecordCache struct {
	scratch parallel.Pool[*recallScratch]

	// numbers is held for reading while a lane is being kept, so that the values of its split are not numbered anew. It comes before mu.
	numbers sync.RWMutex

	mu sync.RWMutex // guards what follows
	// splits is nil once the records have proved too large.
	splits map[*dataset.Split]*keptSplit
	room   int64 // in bytes
	// slab is the unused rest of the memory that the last lane's records were cut from.
	slab []float32
}

// NewRecordCache returns an empty cache that takes up to the given number of bytes.
func NewRecordCache(bytes int64) *RecordCache {
	return &RecordCache{splits: map[*dataset.Split]*keptSplit{}, room: min(bytes, roomMax)}
}

// keptSplit has the records of a split as numbers of its values.
type keptSplit struct {
	// places has the place of each record, by its row number.
	places []recordPlace
	lanes  []*keptLane
	// binned are the quantile fields, if some lane has positions for them.
	binned []binnedField
	numbering
	sorting
}

// add makes the records of a lane known. rowOf gives the row number of a sample.
func (k *keptSplit) add(lane *keptLane, rowOf func(sample int) uint64) {
	for sample, hi := range lane.starts[1:] {
		k.places[rowOf(sample)] = recordPlace{int32(len(k.lanes)), int32(sample), lane.starts[sample], hi}
	}
	k.lanes = append(k.lanes, lane)
}

// recordPlace is a sample of a kept lane, with its range in the packed records. That is empty if the record is not kept.
type recordPlace struct{ lane, sample, lo, hi int32 }

// keptLane has the records of a lane, or of a block.
type keptLane struct {
	// packed has for each record its label, the positions of its binned fields, the words of the others with the split's numbers, and
	// their weights unless all of the lane are 1. Records are read in a random order, so what lies side by side costs only one cache miss.
	packed []float32
	// binned is 0, or the number of the split's quantile fields.
	binned              int32
	weighted, hasExtras bool
	// extras are the samples without their labels and fields.
	extras dataset.Batch
	// starts has where each record begins in packed, and then the end.
	starts []int32
	// events has the words of the events by track, and spans divides those of each history among the records.
	events [][]uint32
	spans  []model.Spans
}

// head returns the number of cells before the words of a record.
func (k *keptLane) head() int32 { return 1 + positionCells*k.binned }

// cellsBefore returns where a record begins in packed, given the number of words before it.
func (k *keptLane) cellsBefore(record, words int32) int32 {
	if k.weighted {
		words *= 2
	}
	return record*k.head() + words
}

// words returns the words of the record [lo, hi), and its weights if they are kept.
func (k *keptLane) words(lo, hi int32) (words []uint32, weights []float32) {
	all := k.packed[lo+k.head() : hi]
	if k.weighted {
		return asWords(all[:len(all)/2]), all[len(all)/2:]
	}
	return asWords(all), nil
}

// keepExtras copies what the samples have beside their labels and fields.
func (k *keptLane) keepExtras(b *dataset.Batch) {
	appendExtras(&k.extras, b, 0, b.N)
	k.hasExtras = len(b.Targets)+len(b.Dense)+len(b.Samples)+len(b.Groups) > 0
}

// otherBytes returns the memory of a lane without its packed records.
func (k *keptLane) otherBytes() int64 {
	b := &k.extras
	cells := len(b.Targets) + len(b.Dense) + len(b.Samples) + 2*len(b.Groups) + len(k.starts) + len(k.spans)*len(k.starts)
	for _, words := range k.events {
		cells += len(words)
	}
	return 4*int64(cells) + int64(unsafe.Sizeof(*k))
}

// asWords reads the bits of floats as words.
func asWords(f []float32) []uint32 {
	return unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(f))), len(f))
}

// The memory of a recordPlace, and that of a value with its share of the hash table and of the threads' scratch.
const placeBytes, valueBytes = 16, 64

// roomMax keeps twice the number of a value in a word.
const roomMax = valueBytes << 30

// CachedRecords connects a slot with a RecordCache. With the zero value, the slot's records are neither looked up nor kept.
type CachedRecords struct {
	Cache *RecordCache
	Split *dataset.Split
	// Numbers has the row number of each sample, and Expected is how many records of the split this worker reads.
	Numbers  []uint64
	Expected int64
	// Again says that the records will be read again, so that they are worth keeping.
	Again bool
	// Frequent may be nil. It does not need a Cache.
	Frequent *Frequent
	// Round is the same for all samples of one pass over the split.
	Round uint64

	found  presence
	places []recordPlace // of the samples, during a recall
	// inSplit has the split's number for each of the group's values, while the group is being kept.
	inSplit []uint32
}

// ToBeKept reports whether the slot has a cache that lacks its records, and will need them.
func (r *CachedRecords) ToBeKept() bool { return r.Cache != nil && r.Again && r.found == notKept }

// presence is what the cache has of a group's records.
type presence int

const (
	notKept presence = iota
	// Unsorted records are all kept, but have to be read from the data until their split is sorted.
	unsorted
	recalled
)

// admit returns the split of a lane, and charges all of the lane but its packed records. The result is nil if the expected number
// of such records would not fit. A lane needs all its records, and these are shuffled, so a split is kept whole or not at all.
func (c *RecordCache) admit(of *dataset.Split, expected int64, lane *keptLane) *keptSplit {
	if c.splits == nil {
		return nil
	}
	records, bytes := int64(len(lane.starts)-1), lane.otherBytes()
	if c.splits[of] == nil {
		if placeBytes*of.Rows()+(4*int64(lane.starts[records])+bytes)*expected/records > c.room {
			return nil
		}
		c.splits[of] = &keptSplit{places: huge.Make[recordPlace](int(of.Rows()))}
		c.room -= placeBytes * of.Rows()
	}
	c.room -= bytes
	return c.splits[of]
}

// charge takes bytes from the room. If there are too few, it empties the cache for good, and returns false.
func (c *RecordCache) charge(bytes int64) bool {
	c.room -= bytes
	if c.room < 0 {
		c.splits, c.slab = nil, nil
	}
	return c.splits != nil
}

// appendExtras appends all that the samples [lo, hi) have beside their labels and fields.
func appendExtras(to, from *dataset.Batch, lo, hi int) {
	to.N += hi - lo
	to.Dense = append(to.Dense, from.DenseOf(lo, hi)...)
	if len(from.Targets) > 0 {
		to.Targets = append(to.Targets, from.Truth(lo, hi)...)
	}
	if len(from.Samples) > 0 {
		to.Samples = append(to.Samples, from.Samples[lo:hi]...)
	}
	if len(from.Groups) > 0 {
		to.Groups = append(to.Groups, from.Groups[lo:hi]...)
	}
}
