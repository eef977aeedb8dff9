package fsm

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// CountedRows are some rows of a table with Uses.
type CountedRows struct {
	// Table is its place in the schema.
	Table int
	Keys  []shard.Key
	// Weights has those of each row, and Frequencies its table.Frequency.
	Weights, Frequencies []float32
}

// Counted is Weights and Frequencies in one pass. So many goroutines decode the rows and call rows, in no
// particular order.
func (c *CheckpointReader) Counted(threads int, factors []table.Factor, rows func(CountedRows) error, dense func(t DenseTensor, weights []float32) error) error {
	blocks, free := make(chan checkpointPart, threads), make(chan []byte, 2*threads+1)
	all, failed := errgroup.WithContext(context.Background())
	for range threads {
		all.Go(func() error { return c.decode(blocks, free, factors, rows) })
	}
	err := c.contents(factors, func(which int, of *table.Table, block []byte) error {
		if which >= len(c.Header.Schema.Tables) {
			return nil // values that wait for a row
		}
		if !of.Schema().Uses {
			return errUncounted(of)
		}
		var room []byte
		select {
		case room = <-free:
		default:
		}
		select {
		case blocks <- checkpointPart{which: which, body: append(room[:0], block...)}:
			return nil
		case <-failed.Done():
			return failed.Err()
		}
	}, func(t DenseTensor, data []float32) error { return dense(t, data[:t.Size]) })
	close(blocks)
	return cmp.Or(all.Wait(), err)
}

func errUncounted(t *table.Table) error {
	return damaged("table %q does not count how often its values occur", t.Schema().Name)
}

// decode is one goroutine of Counted. It returns the memory of its blocks to free.
func (c *CheckpointReader) decode(blocks <-chan checkpointPart, free chan<- []byte, factors []table.Factor, rows func(CountedRows) error) (err error) {
	var of *table.Table
	var decoded decodedRows
	r := CountedRows{Table: -1}
	for b := range blocks {
		if b.which != r.Table {
			if of, err = c.emptyTable(b.which, factors); err != nil {
				return err
			}
			defer of.Close()
		}
		decoded.read(of, b.body, c.step())
		r = CountedRows{b.which, decoded.keys, decoded.weights, appendFrequencies(r.Frequencies[:0], of, b.body, c.step())}
		free <- b.body
		if err := rows(r); err != nil {
			return err
		}
	}
	return nil
}

// appendFrequencies takes them out of a block of rows.
func appendFrequencies(frequencies []float32, t *table.Table, block []byte, step uint64) []float32 {
	for stored := range slices.Chunk(block, t.RowBytes()) {
		frequencies = append(frequencies, t.Frequency(storedRow(t, stored), step))
	}
	return frequencies
}
