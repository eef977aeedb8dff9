package fsm

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// WarmStartBuilder builds a shard's first state from an earlier model. The new job has other data, and may have other tables,
// widths, tensors and optimizers. Tables (embedding.Successor), columns and tensors are matched by name. A column keeps as many
// weights as fit its new width, and its optimizer state if its width and optimizer are unchanged. All else is initialized as usual.
//
//	builder, err := fsm.NewWarmStartBuilder(schema, version, keys)
//	defer builder.Close()
//	for every file of a checkpoint:
//		err = builder.Add(reader, factors) // or, of a model without slots, AddRows and AddTensor
//	for every field that begins with vectors:
//		err = builder.AddVectors(table, column, frozen, keys, vectors)
//	state := builder.Finish(1)
type WarmStartBuilder struct {
	// Rearrange, if set, turns a tensor of the earlier model, and its data, into the job's layout.
	Rearrange func(DenseTensor, []float32) (DenseTensor, []float32)
	// Reshape, if set, says what a table of a checkpoint becomes first.
	Reshape func(table int) Projection
	// Factors, if set, multiply the weights of a row after that, by the name of its table. Counters have none.
	Factors map[string][]float32

	unfinished
	// sieve is nil unless Sift was called.
	sieve *table.Sieve
	// converted says that rows were taken over from other tables than the job's.
	converted bool
	factors   []table.Factor // of the earlier model
}

// Projection is a table whose rows are those of another one times a matrix.
type Projection struct {
	// Schema needs the names and the widths. It has no name if the table is removed.
	Schema table.Schema
	// Matrix is empty if the rows stay as they are, with their slots.
	Matrix []float32
}

// apply overwrites the weights of a row of to with the projection of a row of from.
func (p Projection) apply(to *table.Table, dst []float32, from *table.Table, row []float32, columns []sharedColumn) {
	projected, matrix := make([]float32, p.Schema.Width()), p.Matrix
	for c := range from.Schema().Columns {
		for _, x := range from.Part(c, row).Weights {
			kernel.Axpy(x, matrix[:len(projected)], projected)
			matrix = matrix[len(projected):]
		}
	}
	for _, c := range columns {
		copy(to.Part(c.to, dst).Weights, projected[c.at:][:p.Schema.Columns[c.from].Width])
	}
}

// NewWarmStartBuilder begins the state of the shard that owns a range of keys. version is the number of steps that the earlier
// model's optimizers have counted.
func NewWarmStartBuilder(schema Schema, version uint64, keys shard.Range) (*WarmStartBuilder, error) {
	l, err := NewLoader(schema, version, keys)
	if err != nil {
		return nil, err
	}
	l.model.wake()
	return &WarmStartBuilder{unfinished: l.unfinished}, nil
}

// Converts reports whether the rows change on their way, even if the job has the earlier model's tables.
func (builder *WarmStartBuilder) Converts() bool {
	return builder.Reshape != nil || builder.Factors != nil
}

// scale applies the Factors of an earlier table to a row that was taken over. Its gradients shrink as its weights grow, so the
// second moments that were made of counted slots follow.
func (builder *WarmStartBuilder) scale(to *table.Table, row []float32, of table.Schema, columns []sharedColumn) {
	ofRow, scaled := builder.Factors[of.Name]
	if !scaled {
		return
	}
	for _, c := range columns {
		part, factors := to.Part(c.to, row), ofRow[c.at:][:of.Columns[c.from].Width]
		n := min(len(factors), len(part.Weights))
		kernel.Mul(part.Weights[:n], part.Weights[:n], factors[:n])
		if squares := kernel.SumSquares(factors); c.counted && squares > leastSquares {
			kernel.Scale(float32(n)/squares, to.State(c.to, row))
		}
	}
}

// leastSquares keeps the moments of a field finite whose scales have vanished.
const leastSquares = 1e-12

// Sift has Add take over only the rows that fit the job's budget, so that the shard never holds the others.
func (builder *WarmStartBuilder) Sift() {
	var tables []*table.Table
	for _, t := range builder.model.tables {
		tables = append(tables, t.table)
	}
	if budget := builder.model.schema.Budget; budget > 0 {
		builder.sieve = table.NewSieve(tables, budget)
	}
}

// Add takes over the rows and tensors of one file of a checkpoint. factors is the history of its learning rates, which
// CheckpointReader.Factors returns.
func (builder *WarmStartBuilder) Add(c *CheckpointReader, factors []table.Factor) error {
	tables := c.Header.Schema.Tables
	builder.factors = factors
	builder.converted = builder.converted || builder.Converts() || !builder.model.schema.continues(c.Header.Schema)
	rows := func(which int, from *table.Table, block []byte) error {
		p := Projection{Schema: tables[which%len(tables)]}
		if builder.Reshape != nil {
			p = builder.Reshape(which % len(tables))
		}
		to := builder.successorOf(p.Schema)
		if to == nil {
			return nil
		}
		if which >= len(tables) {
			return builder.counts(to, tables[which-len(tables)], from, block, c.step())
		}
		return builder.rows(to, from, p, block, c.step())
	}
	return c.contents(factors, rows, func(t DenseTensor, data []float32) error {
		builder.AddTensor(t, data)
		return nil
	})
}

// counts takes over a block of the values that wait for a row in a table with the schema of. waiting knows how they are stored.
func (builder *WarmStartBuilder) counts(to *table.Table, of table.Schema, waiting *table.Table, block []byte, step uint64) error {
	switch {
	case to.Schema().Sketched():
		if err := to.InheritCounts(of, block, builder.keys); err != nil {
			return damaged("%w", err)
		}
		return nil
	case to.Waiting() == nil || of.Sketched(): // a sketch has no keys to count exactly by
		return nil
	}
	return builder.rows(to.Waiting(), waiting, Projection{}, block, step)
}

// rows takes over a block of whole rows.
func (builder *WarmStartBuilder) rows(to, from *table.Table, p Projection, block []byte, step uint64) error {
	columns, projected := sharedColumns(from.Schema(), to.Schema()), sharedColumns(p.Schema, to.Schema())
	var keys []shard.Key
	var rows []float32
	for stored := range slices.Chunk(block, from.RowBytes()) {
		k := shard.Key(binary.LittleEndian.Uint64(stored))
		if !builder.keys.Contains(k) {
			continue
		}
		row := storedRow(from, stored)
		if builder.sieve == nil || builder.sieve.Passes(to, k, from.Frequency(row, step)) {
			keys, rows = append(keys, k), append(rows, from.Whole(row)...)
		}
	}
	from.LeadRows(rows, step)
	for i, k := range keys {
		size := len(rows) / len(keys)
		row := rows[i*size:][:size]
		if _, twice := to.Row(k); twice {
			return damaged("key %#x of table %q is there twice", uint64(k), from.Schema().Name)
		}
		to.InsertRow(k, func(dst []float32) {
			if len(p.Matrix) > 0 {
				p.apply(to, dst, from, row, projected)
				columns = nil
			}
			for _, c := range columns {
				copy(to.Part(c.to, dst).Weights, from.Part(c.from, row).Weights)
				slots, old := to.State(c.to, dst), from.State(c.from, row) // today's vectors decide which rows are frozen
				switch {
				case c.counted:
					now := to.Schema().Columns[c.to]
					now.Optimizer.MomentsOfCounted(slots, old, now.Width, step)
				case c.slots && c.rowWise:
					optim.ConvertMoments(slots, old[:len(old)-c.average], len(to.Part(c.to, dst).Weights))
				case c.slots:
					copySlots(slots, old, c.average)
				}
			}
			builder.scale(to, dst, p.Schema, projected)
			copy(to.Seen(dst), from.Seen(row))
			to.InheritAge(dst, from, row)
			to.InheritUses(dst, from, row)
		})
	}
	if builder.sieve != nil {
		builder.sieve.Shake()
	}
	return nil
}

// AddRows takes over rows of a model without slots, by the schema of their table.
func (builder *WarmStartBuilder) AddRows(of table.Schema, keys []shard.Key, weights []float32) error {
	to := builder.successorOf(of)
	if to == nil {
		return nil
	}
	columns := sharedColumns(of, to.Schema())
	width := of.Width()
	if len(weights) != len(keys)*width {
		return damaged("%d weights of %d rows of table %q", len(weights), len(keys), of.Name)
	}
	for i, k := range keys {
		if !builder.keys.Contains(k) {
			continue
		}
		row := weights[i*width : (i+1)*width]
		if _, twice := to.Row(k); twice {
			return damaged("key %#x of table %q is there twice", uint64(k), of.Name)
		}
		to.InsertRow(k, func(dst []float32) {
			for _, c := range columns {
				copy(to.Part(c.to, dst).Weights, row[c.at:c.at+of.Columns[c.from].Width])
			}
			builder.scale(to, dst, of, columns)
			to.InheritAge(dst, nil, nil)
		})
	}
	return nil
}

// AddVectors gives rows the first values of a column, one vector behind the other. A row that the
// earlier model had keeps its own, unless the vectors are frozen.
func (builder *WarmStartBuilder) AddVectors(tableName, column string, frozen bool, keys []shard.Key, vectors []float32) error {
	to := builder.successorOf(table.Schema{Name: tableName})
	if to == nil {
		return fmt.Errorf("there is no table %q for vectors", tableName)
	}
	at := slices.IndexFunc(to.Schema().Columns, func(c table.Column) bool { return c.Name == column })
	if at < 0 || to.Schema().Columns[at].Width*len(keys) != len(vectors) {
		return fmt.Errorf("table %q has no column %q for %d vectors of %d numbers in all", tableName, column, len(keys), len(vectors))
	}
	width := to.Schema().Columns[at].Width
	for i, k := range keys {
		if !builder.keys.Contains(k) {
			continue
		}
		set := func(row []float32) {
			part := to.Part(at, row)
			copy(part.Weights, vectors[i*width:(i+1)*width])
			if frozen {
				part.Freeze()
			} else {
				to.InheritAge(row, nil, nil) // pretrained
			}
		}
		if _, has := to.Row(k); !has {
			to.InsertRow(k, set)
		} else if frozen {
			to.ChangeRow(k, set)
		}
	}
	return nil
}

// AddTensor takes over a dense tensor, if the shard has one of its name and size; data are its
// weights, with its slots behind them where there are any.
func (builder *WarmStartBuilder) AddTensor(of DenseTensor, data []float32) {
	if builder.Rearrange != nil {
		of, data = builder.Rearrange(of, data)
	}
	i := slices.IndexFunc(builder.model.dense, func(d *tensor) bool { return d.schema.Name == of.Name && d.schema.Size == of.Size })
	if i < 0 || len(data) < of.Size {
		return
	}
	d := builder.model.dense[i]
	copy(d.data, data[:of.Size])
	if of.Optimizer.Name == d.schema.Optimizer.Name {
		copySlots(d.data[of.Size:], data[of.Size:], averageSlots(of.Optimizer, of.Size))
	}
	d.rehash()
}

// copySlots takes over the slots of an optimizer if they fit, without the last ones that served the averaging of weights.
func copySlots(to, from []float32, average int) {
	if len(to) == len(from)-average {
		copy(to, from)
	}
}

func averageSlots(c optim.Config, weights int) int {
	if c.AverageSteps == 0 {
		return 0
	}
	return weights
}

// successorOf returns the table that takes over the rows of a table of the earlier model, or nil.
func (builder *WarmStartBuilder) successorOf(old table.Schema) *table.Table {
	var tables []embedding.Named
	for _, t := range builder.model.schema.Tables {
		tables = append(tables, named(t))
	}
	if i := embedding.Successor(named(old), tables); i >= 0 {
		return builder.model.tables[i].table
	}
	return nil
}

func named(s table.Schema) embedding.Named {
	n := embedding.Named{Name: s.Name}
	for _, c := range s.Columns {
		n.Column(c.Name, c.Width)
	}
	return n
}

// Finish returns the state, which the caller then owns; applied is the index its log begins behind.
func (builder *WarmStartBuilder) Finish(applied uint64) *State {
	if builder.sieve != nil {
		builder.sieve.Finish()
	}
	return builder.begin(applied)
}

// sharedColumn is a column that two tables have.
type sharedColumn struct {
	from, to int // numbers of the column
	at       int // of its first weight in the old row
	slots    bool
	average  int  // of the old slots, see copySlots
	rowWise  bool // in only one of the two
	counted  bool // the old slots are those of version 3 of LAMB, and the new ones are moments
}

// sharedColumns finds them.
func sharedColumns(from, to table.Schema) (all []sharedColumn) {
	at := 0
	for i, old := range from.Columns {
		for j, now := range to.Columns {
			if old.Name != now.Name {
				continue
			}
			was, is := old.Optimizer, now.Optimizer
			alike := old.Width == now.Width && was.Name == is.Name
			all = append(all, sharedColumn{from: i, to: j, at: at, slots: alike && was.Counts() == is.Counts(),
				average: averageSlots(was, old.Width), rowWise: was.RowWise != is.RowWise, counted: alike && was.Counts() && !is.Counts()})
		}
		at += old.Width
	}
	return all
}
