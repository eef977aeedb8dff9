package engine

import (
	"math/bits"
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
		b := &r.buckets[home]
		// Branch-free, because the slot is unpredictable.
		at := below(b.keys[0], k) + below(b.keys[1], k) + below(b.keys[2], k) + below(b.keys[3], k) + below(b.keys[4], k)
		if at < bucketKeys {
			if b.keys[at] != k {
				return -1, 0
			}
			return b.row + int32(at), b.first[at]
		}
		if b.keys[4] == b.keys[3] { // it has room left
			return -1, 0
		}
		home++
	}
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

// look writes the numbers of the rows of keys, -1 for those without one, and their first elements. It
// prefetches the buckets, and the rest of each row, which the caller reads next.
func (r *rows) look(found []int32, first []float32, keys []shard.Key) {
	if r.n == 0 {
		for i := range keys {
			found[i] = -1
		}
		return
	}
	for i, k := range keys {
		found[i] = int32(r.home(k))
	}
	if r.file != nil {
		r.file.Need(r.bucketsAt, bucketBytes, found)
	}
	all := found
	buckets := unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(r.buckets))), len(r.buckets)*bucketBytes/4)
	kernel.FetchRows(buckets, bucketBytes/4, found[:min(lookBlock, len(keys))])
	for len(keys) > 0 {
		n := min(len(keys), lookBlock)
		kernel.FetchRows(buckets, bucketBytes/4, found[n:min(n+lookBlock, len(keys))])
		for i, k := range keys[:n] {
			found[i], first[i] = r.find(k, int(found[i]))
		}
		kernel.FetchRows(r.others, r.width-1, found[:n])
		found, first, keys = found[n:], first[n:], keys[n:]
	}
	if r.file != nil {
		r.file.Need(r.othersAt, 4*(r.width-1), all)
	}
}

// rest returns a row without its first element.
func (r *rows) rest(row int32) []float32 {
	return r.others[int(row)*(r.width-1) : (int(row)+1)*(r.width-1)]
}

// bytes is the memory that rows take.
func (r *rows) bytes() int { return bucketBytes*int(r.homes) + 4*len(r.others) }

const bucketBytes = 64

var _ [bucketBytes]byte = [unsafe.Sizeof(bucket{})]byte{}

func (r *rows) close() {
	r.memory.release()
	r.buckets, r.others = nil, nil
}
