package onnx

import (
	"fmt"
	"io"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
)

// group is the tables of a lookup whose rows are alike: there is one tensor for each column of all
// their rows, by ascending key. In front of them are the rows that stand for keys without one.
type group struct {
	columns []model.Column
	format  onnx.Type // of the embeddings
	tables  []int
	others  [][]float32   // different rows for keys without one
	of      map[int][]int // which of them a table has: one, or one for each of its common rows
	values  []onnx.Value
	rows    int
}

func (l *lookup) groupOf(table int) *group {
	return l.groups[slices.IndexFunc(l.groups, func(g *group) bool { return slices.Contains(g.tables, table) })]
}

// group sorts the tables of a lookup by the widths and formats of their columns, and adds their tensors.
func (b *builder) group(l *lookup) error {
	for _, t := range l.tables {
		columns, format := b.plan.Tables[t].Columns, formatOf(b.plan.Tables[t].Precision)
		i := slices.IndexFunc(l.groups, func(g *group) bool { return slices.Equal(g.columns, columns) && g.format == format })
		if i < 0 {
			i, l.groups = len(l.groups), append(l.groups, &group{columns: columns, format: format, of: map[int][]int{}})
		}
		g := l.groups[i]
		others, err := b.others(t)
		if err != nil {
			return err
		}
		for _, other := range others {
			at := slices.IndexFunc(g.others, func(o []float32) bool { return slices.Equal(o, other) })
			if at < 0 {
				at, g.others = len(g.others), append(g.others, other)
			}
			g.of[t] = append(g.of[t], at)
		}
		g.tables, g.rows = append(g.tables, t), g.rows+b.rowsOf(t)
	}
	if len(l.groups) > 1 {
		l.numbers = b.Constant(l.name+".numbers", onnx.Int32, []int{l.rows + l.width}, func(w io.Writer) error { return b.writeNumbers(l, w) })
	}
	for _, g := range l.groups {
		off := 0
		for _, c := range g.columns {
			g.values = append(g.values, b.values(l, g, c, off))
			off += c.Width
		}
	}
	return nil
}

// writeNumbers writes, for every key, the number of its row among those of its group.
func (b *builder) writeNumbers(l *lookup, w io.Writer) error {
	next := map[*group]int32{}
	of := map[int]*group{}
	for _, g := range l.groups {
		next[g] = int32(len(g.others))
		for _, t := range g.tables {
			of[t] = g
		}
	}
	err := b.merged(l.tables, func(table int, _ shard.Key, _ []float32) error {
		g := of[table]
		next[g]++
		_, err := w.Write(onnx.Bytes(next[g] - 1))
		return err
	})
	if err == nil {
		_, err = w.Write(make([]byte, 4*l.width))
	}
	return err
}

// others returns the rows that stand for keys without one: the common rows of the table or the one for
// values that were dropped, or else what rows begin with, on average.
func (b *builder) others(table int) ([][]float32, error) {
	of := b.plan.Tables[table]
	if b.from.Compact(table) != nil {
		fallback := make([]float32, of.Width)
		b.from.Absent(table, fallback, 0)
		return slices.Repeat([][]float32{fallback}, max(1, len(of.Common))), nil
	}
	if len(of.Common) > 0 {
		return parallel.Map(len(of.Common), 1, func(i int) ([]float32, error) { return b.row(table, of.Common[i]) })
	}
	row, err := b.row(table, unknownKey)
	if err == nil && of.OOV && zero(row) {
		row, err = b.row(table, embedding.OOVKey)
		return [][]float32{row}, err
	}
	at := 0
	for _, c := range b.from.Manifest.Tables[table].Schema.Columns {
		if beginsRandom(c) {
			clear(row[at : at+c.Width])
		}
		at += c.Width
	}
	return [][]float32{row}, err
}

func zero(row []float32) bool {
	return !slices.ContainsFunc(row, func(v float32) bool { return v != 0 })
}

// row is what the model reads for a key, whether it has a row or not.
func (b *builder) row(table int, k shard.Key) ([]float32, error) {
	of := b.plan.Tables[table]
	row := make([]float32, of.Width)
	err := b.pull(table, k, row)
	at := 0
	for _, c := range of.Columns {
		embedding.Round(embedding.Stored(c.Name, of.Precision), row[at:at+c.Width])
		at += c.Width
	}
	return row, err
}

// pull reads one row as it is stored.
func (b *builder) pull(table int, k shard.Key, row []float32) error {
	return b.from.Pull(b.ctx, 0, []client.Rows{{Table: uint16(table), Width: len(row), Keys: []shard.Key{k}, Values: row}}, nil)
}

// formatOf is the type of embeddings in a precision. Those of whole numbers are exact as float16.
func formatOf(precision string) onnx.Type {
	switch precision {
	case embedding.F32:
		return onnx.Float32
	case embedding.F8:
		return onnx.Uint8
	}
	return onnx.Float16
}

// columnFormat is the type of a column's weights.
func (g *group) columnFormat(c model.Column) onnx.Type {
	if c.Name == model.Embedding {
		return g.format
	}
	return onnx.Float32
}

// values adds the tensor of a column, which begins at off in the rows of a group; none if it has
// no width.
func (b *builder) values(l *lookup, g *group, c model.Column, off int) onnx.Value {
	if c.Width == 0 {
		return ""
	}
	of := g.columnFormat(c)
	precision := map[onnx.Type]string{onnx.Float16: embedding.F16, onnx.Uint8: embedding.F8}[of]
	name := fmt.Sprintf("%s.%s.%d", l.name, c.Name, slices.Index(l.groups, g))
	return b.Constant(name, of, []int{len(g.others) + g.rows, c.Width}, func(w io.Writer) error {
		write := func(row []float32) error {
			row = row[off : off+c.Width]
			if of == onnx.Float32 {
				_, err := w.Write(onnx.Bytes(row))
				return err
			}
			row = slices.Clone(row)
			embedding.Round(precision, row)
			_, err := w.Write(embedding.Encode(precision, nil, row))
			return err
		}
		for _, o := range g.others {
			if err := write(o); err != nil {
				return err
			}
		}
		return b.merged(g.tables, func(table int, _ shard.Key, row []float32) error {
			if b.plan.Tables[table].OOV && zero(row) {
				row = g.others[g.of[table][0]]
			}
			return write(row)
		})
	})
}

// gather reads rows [rows, slots] of a column's tensor as float32.
func (b *builder) gather(g *group, c int, rows onnx.Value) onnx.Value {
	x := b.Do("Gather", g.values[c], rows)
	switch g.columnFormat(g.columns[c]) {
	case onnx.Float16:
		return b.cast(x, onnx.Float32)
	case onnx.Uint8: // runtimes do not know the type: a table has its 256 numbers
		numbers, codes := make([]float32, 256), make([]byte, 256)
		for i := range codes {
			codes[i] = byte(i)
		}
		embedding.Decode(embedding.F8, numbers, codes)
		return b.Do("Gather", onnx.Numbers(b.Graph, numbers, 256), b.cast(x, onnx.Int32))
	}
	return x
}
