package arrowipc

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/apache/arrow/go/v17/arrow"
)

// Runs, dictionaries and compression let a few bytes of a Parquet or Arrow file stand for gigabytes, so readers have bounds.
const (
	// ListValuesMax bounds the list in a cell. No line of a text file can have a longer one.
	ListValuesMax = 1 << 20
	// BatchBytesMax bounds the rows of one read, counted as if no value were shared.
	BatchBytesMax = 64 << 20
	// EntryBytes is the least that a value counts for, because it becomes a key.
	EntryBytes = 8
	// A reader holds up to heldBytesMin of pages, buffers and dictionaries, and heldPerByte more for each byte of its file.
	heldBytesMin, heldPerByte = 256 << 20, 256
)

var (
	// ErrLongList is the error of a list beyond ListValuesMax.
	ErrLongList = fmt.Errorf("a list has more than %d values: shorten it, or leave the column out", ListValuesMax)
	// ErrBatch makes Fit try fewer rows, so users meet it only for a single one.
	ErrBatch = fmt.Errorf("a row has more than %d MiB: shorten its values, or leave the column out", BatchBytesMax>>20)
)

// Budget bounds the memory of one reader, whose columns may be read side by side.
type Budget struct {
	heldMax     int64
	held, batch atomic.Int64
	// rows is how many would fit into a batch, judging by the last one. It is 0 before the first.
	rows int
}

// NewBudget returns the budget for a file of the given size.
func NewBudget(size int64) *Budget { return &Budget{heldMax: heldBytesMin + heldPerByte*size} }

// Hold raises a claim to size bytes, for memory that outlasts a batch. Call it before that memory is taken.
func (b *Budget) Hold(claim *int64, size int64) error {
	more := size - *claim
	if more <= 0 {
		return nil
	}
	if more > b.heldMax-b.held.Load() {
		return fmt.Errorf("it would unpack to more than %d MiB at once, which is out of proportion to the file: "+
			"unless the file is damaged, write it in smaller row groups or record batches", b.heldMax>>20)
	}
	b.held.Add(more)
	*claim = size
	return nil
}

// release ends a claim.
func (b *Budget) release(claim *int64) {
	b.held.Add(-*claim)
	*claim = 0
}

// Spend counts bytes against the current batch.
func (b *Budget) Spend(size int64) error {
	if b.batch.Add(size) > BatchBytesMax {
		return ErrBatch
	}
	return nil
}

// Fit reads n rows, or fewer if they are too large for one batch.
func (b *Budget) Fit(n int, read func(n int) ([]arrow.Array, error)) ([]arrow.Array, error) {
	if b.rows > 0 {
		n = min(n, b.rows)
	}
	for ; ; n = max(1, n/4) {
		b.batch.Store(0)
		columns, err := read(n)
		if err == nil {
			b.rows = int(max(1, int64(n)*(BatchBytesMax*3/4)/max(1, b.batch.Load())))
		}
		if n == 1 || !errors.Is(err, ErrBatch) {
			return columns, err
		}
	}
}
