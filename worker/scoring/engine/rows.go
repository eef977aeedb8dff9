package engine

import (
	"fmt"
	"math"
	"math/bits"
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// rows is an immutable hash table of embedding rows, stored in the order of their keys.
//
// A lookup takes two memory accesses: one to the key's bucket, which also has the row's first element, and one to
// the rest of the row. look prefetches both for many keys at once.
type rows struct {
	width   int // elements of a row
	n, most int
	buckets []bucket
	homes   uint64    // the number of buckets that keys hash to
	others  []float32 // [n, width-1], all but the first elements

	memory [2]region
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

// newRows makes room for n rows.
func newRows(n, width int) (*rows, error) {
	if n > math.MaxInt32 {
		return nil, fmt.Errorf("%d rows: a table in service has up to %d", n, math.MaxInt32)
	}
	r := &rows{width: width, most: n, homes: uint64(n/bucketMean + 1)}
	// In the worst case all keys overflow past the last home bucket.
	var err error
	if r.memory[0], r.buckets, err = allocate[bucket](int(r.homes) + n/bucketKeys + 1); err != nil {
		return nil, err
	}
	if r.memory[1], r.others, err = allocate[float32](n * (width - 1)); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// populate has the system provide the memory that filling will write, which takes as long as the filling itself.
func (r *rows) populate() {
	r.memory[1].populate()
	r.memory[0][:bucketBytes*r.homes].populate()
}

// home is the first bucket that may have a key. Keys are hashes, so that they are spread evenly.
func (r *rows) home(k shard.Key) int {
	at, _ := bits.Mul64(uint64(k), r.homes)
	return int(at)
}

// filling adds rows, by ascending key.
type filling struct {
	*rows
	at, keys int // the bucket to fill, and how many keys it has
	last     shard.Key
}

// add adds a row, unless there is no room, or its key is not above the one before.
func (f *filling) add(k shard.Key, row []float32) bool {
	if f.n == f.most || f.n > 0 && k <= f.last {
		return false
	}
	if f.n == 0 {
		f.last = k
	}
	if f.keys == bucketKeys {
		f.next()
	}
	for f.at < f.home(k) {
		f.next()
	}
	b := &f.buckets[f.at]
	if f.keys == 0 {
		b.row = int32(f.n)
	}
	b.keys[f.keys], b.first[f.keys] = k, row[0]
	copy(f.others[f.n*(f.width-1):], row[1:f.width])
	f.keys, f.last = f.keys+1, k
	f.n++
	return true
}

// next ends a bucket.
func (f *filling) next() {
	for b := &f.buckets[f.at]; f.keys < bucketKeys; f.keys++ {
		b.keys[f.keys] = f.last
	}
	f.at, f.keys = f.at+1, 0
}

// end ends the last buckets.
func (f *filling) end() {
	for f.at < int(f.homes) || f.keys > 0 {
		f.next()
	}
}

// find returns the number of a key's row and its first element, -1 if there is none.
func (r *rows) find(k shard.Key, home int) (row int32, first float32) {
	if r.n == 0 {
		return -1, 0
	}
	for {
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
	for _, m := range r.memory {
		m.release()
	}
	r.buckets, r.others = nil, nil
}
