package engine

import (
	"math/bits"
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/scoring/internal/mapped"
)

// rows is an immutable hash table of embedding rows, stored in the order of their keys.
//
// A lookup takes two memory accesses: one to the key's bucket, which also has the row's first element, and one to
// the rest of the row. look prefetches both for many keys at once.
type rows struct {
	shape
	n       int
	buckets []bucket
	homes   uint64    // the number of buckets that keys hash to
	others  []float32 // [n, width-1], all but the first elements

	// The rows are in memory or in a file, at these offsets.
	memory              region
	file                *mapped.File
	othersAt, bucketsAt int
}

// bucket is one cache line. It has up to five keys, the row number of the first, and the first element of each row.
// Keys ascend from bucket to bucket. Free slots repeat the previous key, which a search finds in its real slot first.
type bucket struct {
	keys  [bucketKeys]shard.Key
	row   int32
	first [bucketKeys]float32
}

const (
	bucketKeys = 5
	// bucketMean is the average number of keys in a bucket. Keys that do not fit overflow into the following buckets.
	bucketMean = 3
)

// home is the first bucket that may have a key. Keys are hashes, so that they are spread evenly.
func (r *rows) home(k shard.Key) int {
	at, _ := bits.Mul64(uint64(k), r.homes)
	return int(at)
}

// find returns the number of a key's row and its first element, -1 if there is none.
func (r *rows) find(k shard.Key, home int) (row int32, first float32) {
	if r.n == 0 {
		return -1, 0
	}
	for {
		if r.file != nil {
			r.file.Check(r.bucketsAt + bucketBytes*home)
		}
		if row, first = r.buckets[home].find(k); row != overflown {
			return row, first
		}
		home++
	}
}

// overflown takes the place of a row's number if its key can only be in a later bucket.
const overflown = -2

func (b *bucket) find(k shard.Key) (row int32, first float32) {
	// Branch-free, because the slot is unpredictable.
	at := below(b.keys[0], k) + below(b.keys[1], k) + below(b.keys[2], k) + below(b.keys[3], k) + below(b.keys[4], k)
	switch {
	case at < bucketKeys && b.keys[at] == k:
		return b.row + int32(at), b.first[at]
	case at < bucketKeys || b.keys[4] == b.keys[3]: // it has room left
		return -1, 0
	}
	return overflown, 0
}

// below is 1 if a is below b, else 0.
func below(a, b shard.Key) uint64 {
	_, borrow := bits.Sub64(uint64(a), uint64(b), 0)
	return borrow
}

// has reports whether a key has a row.
func (r *rows) has(k shard.Key) bool {
	row, _ := r.find(k, r.home(k))
	return row >= 0
}

// lookBlock is how many keys are prefetched together: about the number of memory accesses that a CPU can overlap.
const lookBlock = 32

// search has the keys that are not found yet: their places among all keys, and the buckets that come next.
type search struct{ places, buckets []int32 }

// look writes the numbers of the rows of keys, -1 for those without one, and their first elements. It
// prefetches the buckets, and the rest of each row, which the caller reads next.
func (s *search) look(r *rows, found []int32, first []float32, keys []shard.Key) {
	places, buckets := slices.Grow(s.places[:0], len(keys))[:len(keys)], slices.Grow(s.buckets[:0], len(keys))[:len(keys)]
	for i, k := range keys {
		found[i], places[i], buckets[i] = -1, int32(i), int32(r.home(k))
	}
	for s.places, s.buckets = places, buckets; len(s.places) > 0 && r.n > 0; {
		s.round(r, found, first, keys)
	}
	if r.file != nil {
		r.file.Need(r.othersAt, 4*(r.width-1), found)
	}
}

// round looks into one bucket for each key. Going on to the next bucket at once would wait for memory, or for the disk.
func (s *search) round(r *rows, found []int32, first []float32, keys []shard.Key) {
	places, buckets, left := s.places, s.buckets, 0
	if r.file != nil {
		r.file.Need(r.bucketsAt, bucketBytes, buckets)
	}
	memory := unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(r.buckets))), len(r.buckets)*bucketBytes/4)
	kernel.FetchRows(memory, bucketBytes/4, buckets[:min(lookBlock, len(buckets))])
	var rows [lookBlock]int32
	for lo := 0; lo < len(places); lo += lookBlock {
		hi := min(lo+lookBlock, len(places))
		kernel.FetchRows(memory, bucketBytes/4, buckets[hi:min(hi+lookBlock, len(buckets))])
		for j, i := range places[lo:hi] {
			row, element := r.buckets[buckets[lo+j]].find(keys[i])
			if found[i], first[i], rows[j] = row, element, max(row, 0); row == overflown {
				places[left], buckets[left] = i, buckets[lo+j]+1
				left++
			}
		}
		kernel.FetchRows(r.others, r.width-1, rows[:hi-lo])
	}
	s.places, s.buckets = places[:left], buckets[:left]
}

// rest returns a row without its first element.
func (r *rows) rest(row int32) []float32 {
	return r.others[int(row)*(r.width-1) : (int(row)+1)*(r.width-1)]
}

const bucketBytes = 64

var _ [bucketBytes]byte = [unsafe.Sizeof(bucket{})]byte{}

func (r *rows) close() {
	r.memory.release()
	r.buckets, r.others = nil, nil
}
