package artifact

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// indexedRowsMax bounds the rows of an artifact that get a compactIndex, which takes up to 16 bytes for each.
const indexedRowsMax = 1 << 20

// compactIndex finds a row at once. Without it, a lookup decodes the keys of half a block, which takes longer than in a full table.
type compactIndex struct {
	// starts has the first row of each bucket of short keys, which are alike but for their lowest bits.
	starts  []uint32
	lowBits int
	// rows has the short key of each above its form, and codes the place of its codes in the file.
	rows  []uint64
	codes []uint32
}

const indexFormBits = 64 - KeyBitsMax

// indexCompact indexes the tables of an artifact, the smallest first, because their rows are read most often.
func (a *Artifact) indexCompact() error {
	left := int64(indexedRowsMax)
	bySize := slices.SortedStableFunc(slices.Values(a.tables), func(x, y *tableFile) int { return cmp.Compare(x.compact.Rows, y.compact.Rows) })
	for _, t := range bySize {
		left -= t.compact.Rows
		if left < 0 {
			break
		}
		if err := t.compact.buildIndex(); err != nil {
			return err
		}
	}
	return nil
}

func (t *CompactTable) buildIndex() error {
	if len(t.Forms) > 1<<indexFormBits || 8*uint64(len(t.file)) > math.MaxUint32 {
		return nil
	}
	bucketBits := bits.Len64(uint64(t.Rows) / 2)
	x := &compactIndex{starts: make([]uint32, 1+1<<bucketBits), lowBits: t.KeyBits - bucketBits, rows: make([]uint64, 0, t.Rows), codes: make([]uint32, 0, t.Rows)}
	err := t.each(func(k shard.Key, form uint64, codes bitReader) error {
		x.starts[1+t.Short(k)>>x.lowBits]++
		x.rows = append(x.rows, t.Short(k)<<indexFormBits|form)
		x.codes = append(x.codes, uint32(codes.at))
		return nil
	})
	for i := 1; i < len(x.starts); i++ {
		x.starts[i] += x.starts[i-1]
	}
	t.index = x
	return err
}

// findIndexed is find for a table with an index.
func (t *CompactTable) findIndexed(short uint64) (form []Component, codes bitReader, ok bool) {
	x := t.index
	bucket := short >> x.lowBits
	for i := x.starts[bucket]; i < x.starts[bucket+1]; i++ {
		if row := x.rows[i]; row>>indexFormBits == short {
			return t.Forms[uint16(row)], bitReader{t.file, uint64(x.codes[i])}, true
		}
	}
	return nil, codes, false
}
