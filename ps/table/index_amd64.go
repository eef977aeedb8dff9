package table

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// guessBlock is how many buckets guessVector prefetches before it reads the first.
const guessBlock = 64

// guessAll is guessEach with one comparison for all tags of a bucket.
func (x *index) guessAll(rows []uint32, keys []shard.Key) {
	if !kernel.SIMD() {
		x.guessEach(rows, keys)
		return
	}
	rows = rows[:len(keys)]
	for lo := 0; lo < len(keys); lo += guessBlock {
		guessVector(x, &rows[lo], &keys[lo], min(guessBlock, len(keys)-lo))
	}
}

//go:noescape
func guessVector(x *index, rows *uint32, keys *shard.Key, n int)
