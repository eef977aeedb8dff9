package table

import (
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/shard"
)

// The index is cut into segments that grow one at a time, so that no single
// update pays for moving all keys of a large table.
const (
	segmentBits = 6
	bucketSlots = 8
	bucketBytes = 64
)

// bucket is one cache line of slots, which fill from the first on. A slot has a row and a tag, which is 32 bits of the hash of
// the row's key. The key itself is only in the row's page. The tag also tells the bucket, so a segment grows without the keys.
type bucket struct {
	tags [bucketSlots]uint32
	rows [bucketSlots]uint32 // row number plus one, so that none is an empty slot's
}

var _ [bucketBytes]byte = [unsafe.Sizeof(bucket{})]byte{}

// first returns the row of the first slot with a tag, or none. It selects without branches, because no processor foresees
// which slot that is.
func (b *bucket) first(tag uint32) uint32 {
	var row uint32
	for i := bucketSlots - 1; i >= 0; i-- {
		if own := b.rows[i]; b.tags[i] == tag {
			row = own
		}
	}
	return row - 1
}

// full reports whether no slot is empty.
func (b *bucket) full() bool { return b.rows[bucketSlots-1] != 0 }

// segment is an open-addressing table of buckets with linear probing. Its size
// need not be a power of two, so it grows by a quarter and stays between 65
// and 81 % full: a row costs 10 to 12 bytes of index.
type segment struct {
	buckets []bucket
	memory  region
	count   int
	most    int // count at which it grows
}

type index struct {
	segments [1 << segmentBits]segment
}

// spread turns a key into a position: the segment in the top bits, the tag
// below them. Keys of a shard share their top bits, so these must come from all
// of the key.
func spread(k shard.Key) uint64 {
	h := uint64(k)
	h ^= h >> 32
	h *= 0x9e3779b97f4a7c15
	h ^= h >> 29
	return h * 0xbf58476d1ce4e5b9
}

func (x *index) segment(h uint64) *segment { return &x.segments[h>>(64-segmentBits)] }

func tagOf(h uint64) uint32 { return uint32(h >> (32 - segmentBits)) }

// home is the bucket where the search for a tag begins.
func (s *segment) home(tag uint32) int { return int(uint64(tag) * uint64(len(s.buckets)) >> 32) }

// next is the bucket where it goes on.
func (s *segment) next(i int) int {
	if i+1 == len(s.buckets) {
		return 0
	}
	return i + 1
}

// first returns the bucket where the search for a hash begins, or nil in an
// empty segment.
func (x *index) first(h uint64) unsafe.Pointer {
	s := x.segment(h)
	return unsafe.Add(unsafe.Pointer(unsafe.SliceData(s.buckets)), s.home(tagOf(h))*bucketBytes)
}

// guess returns the first row whose tag is that of a hash, which is nearly always the right one. If it returns none, there is none.
func (x *index) guess(h uint64) uint32 {
	s := x.segment(h)
	if len(s.buckets) == 0 {
		return none
	}
	for i := s.home(tagOf(h)); ; i = s.next(i) {
		b := &s.buckets[i]
		if row := b.first(tagOf(h)); row != none || !b.full() {
			return row
		}
	}
}

// guessEach is guess for many keys, whose buckets it prefetches.
func (x *index) guessEach(rows []uint32, keys []shard.Key) {
	for i := -group; i < len(keys); i++ {
		if i+group < len(keys) {
			prefetchOne(x.first(spread(keys[i+group])))
		}
		if i >= 0 {
			rows[i] = x.guess(spread(keys[i]))
		}
	}
}

// confirm returns the row of a key, or none, given a guess.
func (t *Table) confirm(k shard.Key, guess uint32) uint32 {
	if guess != none && *t.key(guess) == k {
		return guess
	}
	return t.find(k, spread(k))
}

// find returns the row of a key, or none.
func (t *Table) find(k shard.Key, h uint64) uint32 {
	s, tag := t.index.segment(h), tagOf(h)
	if len(s.buckets) == 0 {
		return none
	}
	for i := s.home(tag); ; i = s.next(i) {
		b := &s.buckets[i]
		for at := range b.tags {
			if b.tags[at] == tag && b.rows[at] != 0 && *t.key(b.rows[at] - 1) == k {
				return b.rows[at] - 1
			}
		}
		if !b.full() {
			return none
		}
	}
}

// insert adds the row of a key that is not there.
func (x *index) insert(h uint64, row uint32) {
	s := x.segment(h)
	if s.count >= s.most {
		s.grow()
	}
	s.place(tagOf(h), row)
	s.count++
}

func (s *segment) place(tag, row uint32) {
	i := s.home(tag)
	for s.buckets[i].full() {
		i = s.next(i)
	}
	b := &s.buckets[i]
	j := 0
	for b.rows[j] != 0 {
		j++
	}
	b.tags[j], b.rows[j] = tag, row+1
}

// smallSegment is the number of buckets up to which a segment doubles.
const smallSegment = 64

// grow makes room.
func (s *segment) grow() {
	if n := len(s.buckets); n >= smallSegment {
		s.resize(n + n/4)
	} else {
		s.resize(max(1, 2*n))
	}
}

// resize moves the keys to n buckets. These keep their order, so both old and new ones
// are gone through in one direction.
func (s *segment) resize(n int) {
	old := *s
	s.memory = allocate(hugeSize(n * bucketBytes))
	clear(s.memory.mem) // a new page that is read before it is written takes two page faults
	n = len(s.memory.mem) / bucketBytes
	s.buckets = unsafe.Slice((*bucket)(unsafe.Pointer(unsafe.SliceData(s.memory.mem))), n)
	s.most = n * bucketSlots * 13 / 16
	for i := range old.buckets {
		b := &old.buckets[i]
		for j, tag := range b.tags {
			if b.rows[j] != 0 {
				s.place(tag, b.rows[j]-1)
			}
		}
	}
	old.memory.release()
}

// release frees the memory of all segments.
func (x *index) release() {
	for i := range x.segments {
		x.segments[i].memory.release()
		x.segments[i] = segment{}
	}
}

// size returns the bytes of all segments.
func (x *index) size() int {
	n := 0
	for i := range x.segments {
		n += len(x.segments[i].memory.mem)
	}
	return n
}

// move gives the key of a hash another row.
func (x *index) move(h uint64, from, to uint32) {
	s := x.segment(h)
	i, at := s.slot(tagOf(h), from)
	s.buckets[i].rows[at] = to + 1
}

// remove takes out a row.
func (x *index) remove(h uint64, row uint32) {
	s := x.segment(h)
	s.take(s.slot(tagOf(h), row))
	s.count--
	if n := len(s.buckets); n > smallSegment && 2*s.count < s.most {
		s.resize(n * 5 / 8)
	}
}

// slot returns the bucket and the slot of a row.
func (s *segment) slot(tag, row uint32) (i, at int) {
	for i = s.home(tag); ; i = s.next(i) {
		if at = slices.Index(s.buckets[i].rows[:], row+1); at >= 0 {
			return i, at
		}
	}
}

// take empties a slot. Searches end at the first bucket with an empty slot, so a row
// behind a full one that had no room there moves up, and leaves a slot in its turn.
func (s *segment) take(i, at int) {
	for {
		b := &s.buckets[i]
		full := b.full()
		b.drop(at)
		if !full {
			return
		}
		if i, at = s.passed(i); i < 0 {
			return
		}
		b.tags[bucketSlots-1], b.rows[bucketSlots-1] = s.buckets[i].tags[at], s.buckets[i].rows[at]
	}
}

// drop empties a slot; the last one that is not empty moves there.
func (b *bucket) drop(at int) {
	last := bucketSlots - 1
	for b.rows[last] == 0 {
		last--
	}
	b.tags[at], b.rows[at] = b.tags[last], b.rows[last]
	b.tags[last], b.rows[last] = 0, 0
}

// passed finds a slot behind a bucket that was full, whose search goes through that bucket. from is -1 if there is none.
func (s *segment) passed(i int) (from, slot int) {
	n := len(s.buckets)
	for steps := 1; steps < n; steps++ {
		from = (i + steps) % n
		b := &s.buckets[from]
		for slot, tag := range b.tags {
			if b.rows[slot] != 0 && (from-s.home(tag)+n)%n >= steps {
				return from, slot
			}
		}
		if !b.full() {
			break
		}
	}
	return -1, 0
}
