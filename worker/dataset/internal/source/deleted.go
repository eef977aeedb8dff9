package source

import (
	"io"
	"sort"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
)

// liveRows is a Parquet file without the rows of its deletion vector. The others are numbered without gaps, so the file
// has the same units, and trains the same model, as one that was rewritten.
type liveRows struct {
	*parquet.File
	deleted *roaring.Bitmap
}

func (l liveRows) NumRows() int64 { return l.before(l.File.NumRows()) }

func (l liveRows) Rows(group int) (lo, hi int64) {
	lo, hi = l.File.Rows(group)
	return l.before(lo), l.before(hi)
}

// before counts the live rows before a row of the file.
func (l liveRows) before(stored int64) int64 {
	if stored == 0 {
		return 0
	}
	return stored - int64(l.deleted.Rank(uint32(stored-1)))
}

// stored returns the number that a live row has in the file.
func (l liveRows) stored(row int64) int64 {
	return int64(sort.Search(int(l.File.NumRows()), func(r int) bool { return l.before(int64(r)+1) > row }))
}

// liveReader is the tableReader of liveRows.
type liveReader struct {
	liveRows
	reader *parquet.Reader
}

func (l liveReader) Read(in io.ReaderAt, row int64, n int) ([]arrow.Array, error) {
	var spans []parquet.Span
	at, deleted := l.stored(row), l.deleted.Iterator()
	for deleted.AdvanceIfNeeded(uint32(at)); n > 0; {
		rows := n
		if deleted.HasNext() {
			rows = min(n, int(int64(deleted.Next())-at))
		}
		if rows > 0 {
			spans = append(spans, parquet.Span{First: at, Rows: rows})
		}
		at, n = at+int64(rows)+1, n-rows
	}
	return l.reader.ReadSpans(in, spans...)
}
