package network

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// RecordCache keeps what does not change from one epoch to the next: the indexed records with their transforms and statistics
// (sortkept.go, recall.go). The model does not depend on it. It is safe for concurrent use.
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
	return &RecordCache{splits: map[*dataset.Split]*keptSplit{}, room: min(bytes, valueBytes*openNumbers)}
}

// keptSplit has the records of a split as numbers of its values.
type keptSplit struct {
	// places has the place of each record, by its row number.
	places []recordPlace
	lanes  []*keptLane
	groups []*keptGroup // have the same lanes
	numbering
	// folds says that values without a row are replaced by common ones, which is right only after the first epoch.
	folds bool
	sorting
}

// recordPlace is a sample of a kept lane, with its range in the packed records. That is empty if the record is not kept.
type recordPlace struct{ lane, sample, lo, hi int32 }

// keptLane has the records of a lane.
type keptLane struct {
	// packed has for each record its label, its words with the split's numbers, and their weights unless all of the lane are 1.
	// Records are read in a random order, so what lies side by side costs only one cache miss.
	packed              []float32
	weighted, hasExtras bool
	// extras are the samples without their labels and fields.
	extras dataset.Batch
	// starts has where each record begins in packed, and then the end.
	starts []int32
	// events has the words of the events by track, and spans divides those of each history among the records.
	events [][]uint32
	spans  []model.Spans
}

// keptGroup has lanes that were numbered together.
type keptGroup struct {
	lanes []*keptLane
	// open are the values that had no row, but could still get one. Most never do, so the split does not number them. The words
	// have their places here, plus openNumbers. decided then has the split's numbers for them.
	open    []value
	decided []uint32
}

// openNumbers is above all numbers of a split's values.
const openNumbers = 1 << 30

// words returns the words of the record [lo, hi), and its weights if they are kept.
func (k *keptLane) words(lo, hi int32) (words []uint32, weights []float32) {
	all := k.packed[lo+1 : hi]
	if k.weighted {
		return asWords(all[:len(all)/2]), all[len(all)/2:]
	}
	return asWords(all), nil
}

// asWords reads the bits of floats as words.
func asWords(f []float32) []uint32 {
	return unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(f))), len(f))
}

// The memory of a recordPlace, and that of a value with its share of the hash table and of the threads' scratch.
const placeBytes, valueBytes = 16, 64

const openBytes = int64(unsafe.Sizeof(value{}))

// slabBytes is enough for most of a slab to lie in huge pages.
const slabBytes = 32 << 20

// CachedRecords connects a slot with a RecordCache. With the zero value, the slot's records are neither looked up nor kept.
type CachedRecords struct {
	Cache *RecordCache
	Split *dataset.Split
	// Numbers has the row number of each sample, and Expected is how many records of the split this worker reads.
	Numbers  []uint64
	Expected int64
	// Counted says that the samples are read at a version that includes the first epoch.
	Counted bool
	// Admitted has the keys with a row at that version, and may be nil. It does not need a Cache.
	Admitted *Admitted
	// Round is the same for all samples of one pass over the split.
	Round uint64

	found  presence
	places []recordPlace // of the samples, during a recall
	// inSplit has the split's number for each of the group's values, while the group is being kept.
	inSplit []uint32
}

// ToBeKept reports whether the slot has a cache that lacks its records.
func (r *CachedRecords) ToBeKept() bool { return r.Cache != nil && r.found == notKept }

// presence is what the cache has of a group's records.
type presence int

const (
	notKept presence = iota
	// Unsorted records are all kept, but have to be read from the data until their split is sorted.
	unsorted
	recalled
)

// Keep puts the samples of a group into its cache, if that lacks them. Their statistics must have been computed.
func (net *Network) Keep(group ...*Slot) {
	r := &group[0].Records
	if !r.ToBeKept() {
		return
	}
	slots := slices.DeleteFunc(slices.Clone(group), func(s *Slot) bool { return s.Data.N == 0 })
	if len(slots) == 0 {
		return
	}
	kept := new(keptGroup)
	for _, s := range slots {
		kept.lanes = append(kept.lanes, newKeptLane(s))
	}
	r.Cache.numbers.RLock()
	defer r.Cache.numbers.RUnlock()
	split := net.numberGroup(slots, kept)
	if split == nil {
		return
	}
	// Fresh memory is slow to fill, so the lanes do that at the same time.
	parallel.For(len(slots), laneThreads(slots), func(_, i int) { kept.lanes[i].fill(slots[i], r.inSplit, net.lines.fields) })

	r.Cache.mu.Lock()
	defer r.Cache.mu.Unlock()
	for i, lane := range kept.lanes {
		for sample, row := range slots[i].Records.Numbers {
			split.places[row] = recordPlace{int32(len(split.lanes)), int32(sample), lane.starts[sample], lane.starts[sample+1]}
		}
		split.lanes = append(split.lanes, lane)
	}
	split.groups = append(split.groups, kept)
}

// newKeptLane lays out the records of a slot, without their memory.
func newKeptLane(s *Slot) *keptLane {
	k := &keptLane{weighted: slices.ContainsFunc(s.Data.Weights, func(w float32) bool { return w != 1 })}
	k.starts = slices.Clone(s.index.starts)
	for i, start := range s.index.starts {
		k.starts[i] += int32(i)
		if k.weighted {
			k.starts[i] += start
		}
	}
	return k
}

// fill copies the records of a slot, given the split's number for each of its values.
func (k *keptLane) fill(s *Slot, numbers []uint32, fields *fieldTables) {
	b, x := &s.Data, &s.index
	for i, label := range b.Labels[:b.N] {
		lo, hi := k.starts[i], k.starts[i+1]
		k.packed[lo] = label
		words, weights := k.words(lo, hi)
		renumber(words, x.words[x.starts[i]:x.starts[i+1]], numbers)
		copy(weights, b.Weights[x.starts[i]:])
	}
	k.keepEvents(s, numbers, fields)
	appendExtras(&k.extras, b, 0, b.N)
	k.hasExtras = len(b.Targets)+len(b.Dense)+len(b.Samples)+len(b.Groups) > 0
}

// numberGroup gives the lanes of some slots their memory, and numbers their values. It returns their split, or nil if there is no room.
func (net *Network) numberGroup(slots []*Slot, kept *keptGroup) (split *keptSplit) {
	first := slots[0].first
	cache := first.Records.Cache
	cache.mu.Lock()
	defer cache.mu.Unlock()
	for i, s := range slots {
		if split = cache.admit(s, kept.lanes[i]); split == nil {
			return nil
		}
	}
	before := len(split.values)
	net.numberInSplit(first, split, kept)
	if !cache.charge(valueBytes*int64(len(split.values)-before) + openBytes*int64(cap(kept.open))) {
		return nil
	}
	return split
}

// numberInSplit sets the split's numbers of a group's values, and its open values. s is its first slot.
func (net *Network) numberInSplit(s *Slot, split *keptSplit, kept *keptGroup) {
	x, fields := &s.index, net.lines.fields
	settles := make([]bool, len(net.Plan.Tables))
	for table := range settles {
		settles[table] = net.Settles(table)
		split.folds = split.folds || settles[table]
	}
	if split.folds && !s.Records.Counted {
		kept.open = make([]value, 0, len(x.rowless))
	}
	split.reserve(len(x.values))
	s.Records.inSplit = Grow(s.Records.inSplit, len(x.values))
	numbers := s.Records.inSplit
	for i := range numbers {
		numbers[i] = unnumbered
	}
	for _, i := range x.rowless {
		switch v := x.values[i]; {
		case !settles[fields.of[v.field]]:
		case s.Records.Counted:
			numbers[i] = split.of(fields.commonOf(v))
		default:
			numbers[i] = openNumbers + uint32(len(kept.open))
			kept.open = append(kept.open, v)
		}
	}
	split.fillIn(numbers, x.values)
}

// admit gives a lane the memory for its packed records, and returns its split, or nil if there is no room. A lane needs all
// its records, and these are shuffled, so a split is kept whole or not at all.
func (c *RecordCache) admit(s *Slot, kept *keptLane) *keptSplit {
	r, b := &s.Records, &s.Data
	if c.splits == nil {
		return nil
	}
	extras := len(b.Targets) + len(b.Dense) + len(b.Samples) + 2*len(b.Groups) + len(kept.starts)
	extras += len(s.index.events()) + len(s.statistics.events.Spans)*len(kept.starts)
	bytes := 4*int64(extras) + int64(unsafe.Sizeof(*kept))
	floats := int64(kept.starts[b.N])
	if c.splits[r.Split] == nil {
		if placeBytes*r.Split.Rows()+(4*floats+bytes)*r.Expected/int64(b.N) > c.room {
			return nil
		}
		c.splits[r.Split] = &keptSplit{places: huge.Make[recordPlace](int(r.Split.Rows()))}
		c.room -= placeBytes * r.Split.Rows()
	}
	if int64(len(c.slab)) < floats {
		// A slab takes a small share of the room, so its unused rest hardly ever displaces records.
		lanes := min(r.Expected/int64(b.N), min(slabBytes, c.room/8)/(4*floats))
		c.slab = huge.Make[float32](int(max(1, lanes) * floats))
		c.room -= 4 * int64(len(c.slab))
		go huge.Populate(c.slab) // otherwise every step would wait for a page to be cleared
	}
	kept.packed, c.slab = c.slab[:floats], c.slab[floats:]
	c.room -= bytes
	return c.splits[r.Split]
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
