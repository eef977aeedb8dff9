package onnx

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/onnx"
)

// slot is one of the rows that a value of a field reads.
type slot struct {
	field int // its place in the bag
	part  embedding.Part
	// factor says that the embedding is multiplied with that of the slot before.
	factor bool
}

// columns returns the columns of the model [n, fields*width] for all bags, and behind them the codes
// of the keys where a selector needs them.
func (b *builder) columns(bags []bag) []onnx.Value {
	widths := make([]int, 0, len(b.plan.Columns)+1)
	for _, c := range b.plan.Columns {
		widths = append(widths, c.Width)
	}
	coded := b.job.Spec.Embedding.Selector != nil
	if coded {
		widths = append(widths, embedding.Codes)
	}
	parts := make([][]onnx.Value, len(widths))
	var order []int // of the fields in the parts
	for _, of := range bags {
		values := b.read(of)
		if coded {
			values = append(values, b.codes(of.keys, len(of.fields)))
		}
		for c, v := range values {
			parts[c] = append(parts[c], b.weighed(of, v, widths[c]))
		}
		order = append(order, of.fields...)
	}
	out := make([]onnx.Value, len(widths))
	for c, width := range widths {
		var at []int
		for f := range b.fields {
			for i := range width {
				at = append(at, slices.Index(order, f)*width+i)
			}
		}
		out[c] = b.arrange(b.joined(parts[c]), at, len(at))
	}
	return out
}

// weighed multiplies the values [rows, fields*width] of a bag with their weights, and sums those of
// lists.
func (b *builder) weighed(of bag, values onnx.Value, width int) onnx.Value {
	if of.weights == "" {
		return values
	}
	if of.fixed {
		return b.Do("MatMul", of.weights, values)
	}
	last := 2
	if of.layered {
		last = 3
	}
	shape := b.With("Concat", onnx.Attrs{"axis": 0}, b.Do("Shape", of.weights), b.Ints(width))
	values = b.Do("Mul", b.Do("Reshape", values, shape), b.Do("Unsqueeze", of.weights, b.Ints(last)))
	if of.layered {
		values = b.Sum(values, 1)
	}
	if of.list {
		return b.Sum(values, 1)
	}
	return b.Reshape(values, -1, len(of.fields)*width)
}

// read returns the columns [rows, fields*width] of the keys of a bag, as Plan.Gather puts them together.
func (b *builder) read(of bag) []onnx.Value {
	pieces := make([]pieces, len(b.plan.Columns))
	for c, column := range b.plan.Columns {
		pieces[c].factor = slices.Repeat([]int{-1}, len(of.fields)*column.Width)
	}
	for _, l := range b.finds {
		slots := b.slots(l, of.fields)
		if len(slots) == 0 {
			continue
		}
		rows := b.find(l, b.rowKeys(of.keys, slots, len(of.fields)), slots)
		for _, g := range l.groups {
			var at []int
			for i, s := range slots {
				if slices.Contains(g.tables, s.part.Table) {
					at = append(at, i)
				}
			}
			if len(at) == 0 {
				continue
			}
			these := b.arrange(rows, at, len(slots))
			for c, column := range g.columns {
				if column.Width == 0 {
					continue
				}
				v := b.Reshape(b.gather(g, c, these), -1, len(at)*column.Width)
				for _, i := range at {
					pieces[c].place(slots[i], c, b.plan.Columns[c])
				}
				pieces[c].values = append(pieces[c].values, v)
			}
		}
	}
	out := make([]onnx.Value, len(pieces))
	for c := range pieces {
		out[c] = pieces[c].assemble(b, of.keys)
	}
	return out
}

// slots lists what the fields read from the tables of a lookup.
func (b *builder) slots(l *lookup, fields []int) (all []slot) {
	for i, f := range fields {
		for j, p := range b.plan.Fields[f] {
			if slices.Contains(l.tables, p.Table) {
				all = append(all, slot{i, p, p.Factor && j > 0})
			}
		}
	}
	return all
}

// pieces are values that make up a column, side by side, and where they go.
type pieces struct {
	values []onnx.Value
	width  int // of the values so far
	// For every element of the column, sums has the numbers of the values that are added up, and factor that of the
	// one that their sum is multiplied with; -1 is for none.
	sums   [][]int
	factor []int
}

// place says where the next values go: those of a slot for a column.
func (p *pieces) place(s slot, c int, column model.Column) {
	piece := s.part.Pieces[c]
	for k := range piece.Width {
		at := piece.At + k
		if column.Name == model.Embedding && len(s.part.Dims) > 0 {
			at = s.part.Dims[k]
		}
		p.free(s.factor && column.Name == model.Embedding, s.field*column.Width+at)[s.field*column.Width+at] = p.width
		p.width++
	}
}

// free returns the first list that has no value yet for an element.
func (p *pieces) free(factor bool, at int) []int {
	if factor {
		return p.factor
	}
	for _, sum := range p.sums {
		if sum[at] < 0 {
			return sum
		}
	}
	p.sums = append(p.sums, slices.Repeat([]int{-1}, len(p.factor)))
	return p.sums[len(p.sums)-1]
}

// assemble returns the column; keys have its number of rows.
func (p *pieces) assemble(b *builder, keys onnx.Value) onnx.Value {
	if len(p.values) == 0 { // no field has this column
		zeros := b.Do("Sub", b.ones(keys), b.Scalar(1))
		return b.Pick(zeros, 1, make([]int, len(p.factor)))
	}
	all := b.joined(p.values)
	x := p.pick(b, all, p.sums[0], 0)
	for _, sum := range p.sums[1:] {
		x = b.Do("Add", x, p.pick(b, all, sum, 0))
	}
	if slices.ContainsFunc(p.factor, func(i int) bool { return i >= 0 }) {
		x = b.Do("Mul", x, p.pick(b, all, p.factor, 1))
	}
	return x
}

// pick takes values by their numbers, and a constant where there is none.
func (p *pieces) pick(b *builder, all onnx.Value, at []int, otherwise float32) onnx.Value {
	if !slices.Contains(at, -1) {
		return b.arrange(all, at, p.width)
	}
	at = slices.Clone(at)
	for i := range at {
		if at[i] < 0 {
			at[i] = p.width
		}
	}
	return b.Pick(b.With("Pad", nil, all, b.Ints(0, 0, 0, 1), b.Reshape(b.Scalar(otherwise))), 1, at)
}
