package fsm

import (
	"encoding/binary"
	"io"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// Weights reads the rest of a checkpoint file and hands over the weights in it,
// without the optimizers' slots: rows by the place of their table in the schema,
// the tables one after the other, each in the order its rows were created; then
// the tensors. factors are those that Factors returns. The arguments of rows must
// not be kept. It takes the memory of one block and of the tensors.
func (c *CheckpointReader) Weights(factors []table.Factor, rows func(table int, keys []shard.Key, weights []float32) error, dense func(t DenseTensor, weights []float32) error) error {
	var decoded decodedRows
	return c.contents(factors, func(which int, of *table.Table, block []byte) error {
		if which >= len(c.Header.Schema.Tables) {
			return nil // values that wait for a row
		}
		decoded.read(of, block, c.step())
		return rows(which, decoded.keys, decoded.weights)
	}, func(t DenseTensor, data []float32) error { return dense(t, data[:t.Size]) })
}

// Frequencies is Weights for tables with Uses. It hands over each row's table.Frequency.
func (c *CheckpointReader) Frequencies(rows func(table int, keys []shard.Key, frequencies []float32) error) error {
	var keys []shard.Key
	var frequencies []float32
	return c.contents(nil, func(which int, of *table.Table, block []byte) error {
		if which >= len(c.Header.Schema.Tables) {
			return nil
		}
		if !of.Schema().Uses {
			return errUncounted(of)
		}
		keys = appendKeys(keys[:0], of, block)
		frequencies = appendFrequencies(frequencies[:0], of, block, c.step())
		return rows(which, keys, frequencies)
	}, func(DenseTensor, []float32) error { return nil })
}

// step is the one that the optimizers counted last.
func (c *CheckpointReader) step() uint64 { return c.Header.Version - c.Header.Schema.Base }

// contents reads the rest of a checkpoint file: blocks of whole rows, with a table that knows how
// they are made, and then the tensors with their slots. Behind the tables come their waiting values.
func (c *CheckpointReader) contents(factors []table.Factor, rows func(which int, of *table.Table, block []byte) error, dense func(t DenseTensor, data []float32) error) error {
	schema := c.Header.Schema
	var of *table.Table
	defer func() {
		if of != nil {
			of.Close()
		}
	}()
	which := -1
	tensors := make([][]float32, len(schema.Dense))
	for {
		p, err := c.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		if p.kind == blockDense {
			v, _ := floatsOf(p.body, len(p.body)/4) // next has checked the length
			tensors[p.which] = append(tensors[p.which], v...)
		}
		if p.kind != blockRows {
			continue
		}
		if p.which < which {
			return damaged("rows of table number %d behind those of number %d", p.which, which)
		}
		if p.which > which {
			if of != nil {
				of.Close()
			}
			which = p.which
			if of, err = c.emptyTable(which, factors); err != nil {
				return err
			}
		}
		if err := rows(which, of, p.body); err != nil {
			return err
		}
	}
	for i, d := range schema.Dense {
		if err := dense(d, tensors[i]); err != nil {
			return err
		}
	}
	return nil
}

// emptyTable returns a table that knows how the rows of a block are made. The caller closes it.
func (c *CheckpointReader) emptyTable(which int, factors []table.Factor) (*table.Table, error) {
	s := c.Header.table(which)
	t, err := table.New(s, c.Header.Schema.Seed)
	if err != nil {
		return nil, damaged("%w", err)
	}
	if _, floats := c.Header.row(which); t.RowFloats() != floats {
		t.Close()
		return nil, damaged("rows of %d numbers in table %q, its schema makes them %d", floats, s.Name, t.RowFloats())
	}
	t.SetNow(c.step(), factors)
	return t, nil
}

// decodedRows are the keys and weights of a block of rows.
type decodedRows struct {
	keys    []shard.Key
	weights []float32
	// whole is room for the rows of a lazy table with their slots.
	whole []float32
}

// read replaces them. The block must have whole rows.
func (d *decodedRows) read(t *table.Table, block []byte, step uint64) {
	d.keys = appendKeys(d.keys[:0], t, block)
	unpack := func(room []float32, floats int) []float32 {
		room = slices.Grow(room[:0], len(d.keys)*floats)[:len(d.keys)*floats]
		for i := range d.keys {
			t.Unpack(room[i*floats:][:floats], storedRow(t, block[i*t.RowBytes():]))
		}
		return room
	}
	if !t.Lazy() {
		d.weights = unpack(d.weights, t.Width())
		return
	}
	d.whole, d.weights = unpack(d.whole, t.RowBefore()), d.weights[:0]
	t.LeadRows(d.whole, step)
	for row := range slices.Chunk(d.whole, t.RowBefore()) {
		d.weights = append(d.weights, row[:t.Width()]...)
	}
}

func appendKeys(keys []shard.Key, t *table.Table, block []byte) []shard.Key {
	for stored := range slices.Chunk(block, t.RowBytes()) {
		keys = append(keys, shard.Key(binary.LittleEndian.Uint64(stored)))
	}
	return keys
}

// storedRow returns the words of the first row of a block.
func storedRow(t *table.Table, block []byte) []float32 {
	row, _ := floatsOf(block[8:8+4*t.RowFloats()], t.RowFloats()) // the length is right
	return row
}

// Factors reads the rest of a checkpoint file and returns the factors of the
// learning rates in it. Weights needs them, and they lie behind the rows; they are
// the same in all files of a checkpoint.
func (c *CheckpointReader) Factors() ([]table.Factor, error) {
	var factors []table.Factor
	for {
		p, err := c.next()
		if err == io.EOF {
			return factors, nil
		}
		if err != nil {
			return nil, err
		}
		if p.kind == blockFactors {
			if factors, err = ParseFactors(p.body); err != nil {
				return nil, err
			}
		}
	}
}
