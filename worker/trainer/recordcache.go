package trainer

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/dataset"
)

// RecordCache keeps what does not change from one epoch to the next: the indexed records with their transforms and
// statistics, and which values have no row. It serves the Trainers of one worker, and has the run of the last one. The
// model does not depend on it. The zero value is ready to use.
type RecordCache struct {
	mu   sync.Mutex
	last *runCache
}

// StatisticsCache is the earlier name of RecordCache.
type StatisticsCache = RecordCache

// runCache is what a RecordCache has of one run.
type runCache struct {
	run, start uint64
	rowless    rowless
	scratch    spares[*recallScratch]

	mu sync.RWMutex // guards what follows
	numbering
	// splits has the place of each record, by its row number. It is nil once the records have proved too large.
	splits map[*dataset.Split][]recordPlace
	lanes  []*keptLane
	room   int64 // in bytes
	// slab is the unused rest of the memory that the last lane's records were cut from.
	slab []float32
}

// recordPlace is a sample of a kept lane, with its range in the packed records. That is empty if the record is not kept.
type recordPlace struct{ lane, sample, lo, hi int32 }

// keptLane has the records of a lane.
type keptLane struct {
	// packed has for each record its label, its words with the run's numbers, and their weights unless all of the lane are 1.
	// Records are read in a random order, so what lies side by side costs only one cache miss.
	packed   []float32
	weighted bool
	// extras are the samples without their labels and fields.
	extras dataset.Batch
}

// asWords reads the bits of floats as words.
func asWords(f []float32) []uint32 {
	return unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(f))), len(f))
}

// start is where a sample of an index begins in packed.
func (k *keptLane) start(x *index, sample int) int32 {
	if k.weighted {
		return int32(sample) + 2*x.starts[sample]
	}
	return int32(sample) + x.starts[sample]
}

// The memory of a recordPlace, and that of a value with its share of the hash table and of the threads' scratch.
const placeBytes, valueBytes = 16, 64

// slabBytes is enough for most of a slab to lie in huge pages.
const slabBytes = 32 << 20

// of returns the part of a Trainer's run, or nil without a cache.
func (c *RecordCache) of(t *Trainer) *runCache {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || c.last.run != t.cfg.Run || c.last.start != t.cfg.Start {
		c.last = &runCache{run: t.cfg.Run, start: t.cfg.Start, splits: map[*dataset.Split][]recordPlace{}, room: t.cfg.Data.SpareBytes()}
		c.last.rowless.tables = make([]keySet, len(t.plan.Tables))
	}
	return c.last
}

// recordCache returns the cache if records that are read at a version stay as they are and come again, or else nil.
func (t *Trainer) recordCache(version uint64) *runCache {
	j := t.cfg.Job
	if t.lines == nil || t.steps == nil || t.cfg.HeldOut || j.Spec.Train.Epochs < 2 {
		return nil
	}
	if len(t.plan.Counters) > 0 {
		change := j.Async() || j.Spec.Search != nil || j.Spec.Data.InTime() || slices.ContainsFunc(t.plan.Counters, t.losesRows)
		if change || !t.hasCounted(version) {
			return nil
		}
	}
	return t.cfg.Statistics.of(t)
}

// cachedRecords connects a slot with the cache.
type cachedRecords struct {
	cache *runCache // nil if it does not apply
	split *dataset.Split
	// numbers are those of the samples' rows, and expected is how many records of the split this worker reads.
	numbers  []uint64
	expected int64
	// recalled says that the samples are from the cache.
	recalled bool
}

// cacheLane connects a lane with the cache, if a worker with so many lanes meets the same records in every epoch.
func (t *Trainer) cacheLane(s *slot, lanes int) {
	train := &t.cfg.Job.Spec.Train
	r := &s.records
	r.cache = nil
	if s.lo < s.hi && (lanes == train.Lanes || t.order.ByLane()) {
		r.cache = t.recordCache(t.cfg.Job.BaseVersion(t.cfg.Base, s.step))
	}
	if r.cache != nil {
		r.split = t.train
		r.expected = t.train.Rows() * int64(lanes) / int64(train.Lanes)
		r.numbers = t.order.RowNumbers(r.numbers[:0], train.Seed, s.epoch, s.lo, s.hi)
	}
}

// cacheRows connects the rows [lo, hi) of a split with a cache, which may be nil.
func (s *slot) cacheRows(cache *runCache, split *dataset.Split, lo, hi int64) {
	s.records = cachedRecords{cache: cache, split: split, expected: split.Rows(), numbers: s.records.numbers[:0]}
	for row := lo; cache != nil && row < hi; row++ {
		s.records.numbers = append(s.records.numbers, uint64(row))
	}
}

// keep puts the samples of a slot into the cache. Their statistics must have been computed.
func (s *slot) keep() {
	r := &s.records
	if r.cache == nil || r.recalled || s.data.N == 0 {
		return
	}
	b, x := &s.data, &s.index
	kept := &keptLane{weighted: slices.ContainsFunc(b.Weights, func(w float32) bool { return w != 1 })}
	extras := len(b.Targets) + len(b.Dense) + len(b.Samples) + 2*len(b.Groups)
	numbers := r.cache.admit(s, kept, 4*int64(extras)+int64(unsafe.Sizeof(*kept)))
	if numbers == nil {
		return
	}
	for i, label := range b.Labels {
		lo, hi := x.starts[i], x.starts[i+1]
		record := kept.packed[kept.start(x, i):kept.start(x, i+1)]
		record[0] = label
		renumber(asWords(record[1:]), x.words[lo:hi], numbers)
		copy(record[1+hi-lo:], b.Weights[lo:hi])
	}
	appendExtras(&kept.extras, b, 0, b.N)
	r.cache.add(s, kept)
}

// admit gives a lane the memory for its packed records, and returns the run's numbers of its values. It returns nil if there
// is no room for them and for so many bytes more. A lane needs all its records, and these are shuffled, so a split is kept
// whole or not at all.
func (c *runCache) admit(s *slot, kept *keptLane, bytes int64) []uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &s.records
	if c.splits == nil {
		return nil
	}
	floats := int64(kept.start(&s.index, s.data.N)+kernel.Line-1) &^ (kernel.Line - 1) // prefetch expects whole cache lines
	if c.splits[r.split] == nil {
		if placeBytes*r.split.Rows()+(4*floats+bytes)*r.expected/int64(s.data.N) > c.room {
			return nil
		}
		c.splits[r.split] = makeHuge[recordPlace](r.split.Rows())
		c.room -= placeBytes * r.split.Rows()
	}
	before := len(c.values)
	c.reserve(len(s.index.values))
	numbers := make([]uint32, len(s.index.values))
	for i, v := range s.index.values {
		numbers[i] = c.of(v)
	}
	if int64(len(c.slab)) < floats {
		// A slab takes a small share of the room, so its unused rest hardly ever displaces records.
		lanes := min(r.expected/int64(s.data.N), min(slabBytes, c.room/8)/(4*floats))
		c.slab = makeHuge[float32](max(1, lanes) * floats)
		c.room -= 4 * int64(len(c.slab))
	}
	kept.packed, c.slab = c.slab[:floats], c.slab[floats:]
	c.room -= bytes + valueBytes*int64(len(c.values)-before)
	if c.room < 0 {
		c.splits, c.lanes, c.slab = nil, nil, nil
		c.numbering = numbering{}
		return nil
	}
	return numbers
}

func (c *runCache) add(s *slot, kept *keptLane) {
	c.mu.Lock()
	defer c.mu.Unlock()
	places := c.splits[s.records.split]
	if places == nil {
		return
	}
	for i, row := range s.records.numbers {
		places[row] = recordPlace{int32(len(c.lanes)), int32(i), kept.start(&s.index, i), kept.start(&s.index, i+1)}
	}
	c.lanes = append(c.lanes, kept)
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

// recallScratch is the memory of one recall.
type recallScratch struct {
	places []recordPlace
	// inLane has the lane's number plus 1 for each value of the run, and is zero between recalls. met are those that have one.
	inLane, met []uint32
}

// recallAhead is how many records before its turn a record is prefetched.
const recallAhead = 6

// recall sets the data and the index of a slot, and reports whether the cache had all its records.
func (s *slot) recall(fields int) bool {
	c := s.records.cache
	s.records.recalled = false
	if c == nil {
		return false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	all := c.splits[s.records.split]
	if all == nil {
		return false
	}
	scratch := c.scratch.take(func() *recallScratch { return new(recallScratch) })
	defer c.scratch.give(scratch)
	scratch.places = grow(scratch.places, len(s.records.numbers))
	for i, row := range s.records.numbers {
		if all[row].hi == 0 {
			return false
		}
		scratch.places[i] = all[row]
	}
	c.copyRecords(s, scratch.places, fields)
	scratch.numberForLane(&s.index, c.values)
	s.records.recalled = true
	return true
}

func (c *runCache) copyRecords(s *slot, places []recordPlace, fields int) {
	b, x := &s.data, &s.index
	*b = dataset.Batch{Fields: fields, Keys: b.Keys[:0], Weights: b.Weights[:0], Offsets: b.Offsets[:0],
		Labels: b.Labels[:0], Targets: b.Targets[:0], Dense: b.Dense[:0], Samples: b.Samples[:0], Groups: b.Groups[:0]}
	x.words = x.words[:0]
	x.starts = append(x.starts[:0], 0)
	for i, at := range places {
		ahead := places[min(i+recallAhead, len(places)-1)]
		c.lanes[ahead.lane].prefetch(ahead)
		from := c.lanes[at.lane]
		b.Labels = append(b.Labels, from.packed[at.lo])
		words := from.packed[at.lo+1 : at.hi]
		if from.weighted {
			b.Weights = append(b.Weights, words[len(words)/2:]...)
			words = words[:len(words)/2]
		}
		x.words = append(x.words, asWords(words)...)
		x.starts = append(x.starts, int32(len(x.words)))
		for len(b.Weights) < len(x.words) {
			b.Weights = append(b.Weights, 1)
		}
		appendExtras(b, &from.extras, int(at.sample), int(at.sample)+1)
	}
}

// prefetch asks for the first cache lines of a record.
func (k *keptLane) prefetch(at recordPlace) {
	lines := make([]int32, 0, 10)
	for i := at.lo &^ (kernel.Line - 1); i < at.hi && len(lines) < cap(lines); i += kernel.Line {
		lines = append(lines, i)
	}
	kernel.FetchRows(k.packed, 1, lines)
}

// numberForLane replaces the run's numbers in an index by those that build would give.
func (r *recallScratch) numberForLane(x *index, ofRun []value) {
	r.inLane = grow(r.inLane, len(ofRun))
	inLane, met, words := r.inLane, r.met[:0], x.words
	for o, w := range words {
		if inLane[w>>1] == 0 {
			met = append(met, w>>1)
			inLane[w>>1] = uint32(len(met))
		}
		words[o] = (inLane[w>>1]-1)<<1 | w&1
	}
	x.values = grow(x.values, len(met))
	for i, number := range met {
		x.values[i] = ofRun[number]
		inLane[number] = 0
	}
	r.met = met
}
