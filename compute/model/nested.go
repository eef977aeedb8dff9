package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A network has smaller ones nested in it, with fewer fields, dimensions and hidden units. This file tells which weights are theirs.

// narrow replaces the input of a fully connected block by the numbers that are not always 0, and marks those that it has left out.
func (b *site) narrow() (skipped []bool) {
	if !b.spec.NarrowInputs || b.Type != "mlp" && b.Type != "linear" || len(b.in) != 1 {
		return nil
	}
	skipped = b.in[0].zero
	var spans []span
	width := 0
	for i, zero := range skipped {
		if zero {
			continue
		}
		if width++; i == 0 || skipped[i-1] {
			spans = append(spans, span{first: i})
		}
		spans[len(spans)-1].n++
	}
	if width == 0 || width == len(skipped) {
		return nil
	}
	o := pick(flat(width), len(skipped), spans)
	o.same = func(c *call) (n int) {
		for _, s := range spans {
			n += min(max(c.same[0]-s.first, 0), s.n)
		}
		return n
	}
	b.in = []*value{b.add(o, b.in)}
	return skipped
}

// LayerInputs returns what the fully connected layers have read in the last Forward. A layer NAME has the tensors NAME.weight and NAME.bias.
func LayerInputs(m Model) map[string][]float32 {
	all := map[string][]float32{}
	for _, b := range nodesOf(m) {
		if b.layerInputs != nil {
			b.layerInputs(&b.call, all)
		}
	}
	return all
}

func (b *site) joinedInput(c *call, to map[string][]float32) {
	var joined []float32
	for i := range c.n {
		for k, v := range b.in {
			joined = append(joined, row(c.x[k], i, v.width())...)
		}
	}
	to[b.Name] = joined
}

// NestedAxes names the positions that a smaller network can lack, as VECTOR/NUMBER. VECTOR is one of these:
//
//	COLUMN FIELD   the embedding or the first-order weight of a field
//	sum BLOCK      a sum of embeddings
//	units LAYER    the units of a hidden layer
//	pair A B       the product of two vectors
func NestedAxes(m Model) Axes {
	a := unnamedAxes(m)
	a.nameBlocks(a.nameParts)
	return a
}

// Of returns the names along one dimension of a tensor.
func (a Axes) Of(tensor string, dimension int) []string { return a.tensors[tensor][dimension] }

// Rename replaces the names that a map has.
func (a Axes) Rename(to map[string]string) {
	for _, axes := range a.tensors {
		for d, old := range axes {
			axes[d] = make(axis, len(old)) // tensors share their axes
			for i, name := range old {
				axes[d][i] = cmp.Or(to[name], name)
			}
		}
	}
}

func vectorAxis(name string, size int) (names axis) {
	for i := range size {
		names = append(names, fmt.Sprint(name, "/", i))
	}
	return names
}

// vectorOf names the numbers that a field has in a column.
func (a Axes) vectorOf(column, field string, width int) axis {
	if slices.Contains(a.silent, field) {
		field += silentMark
	}
	return vectorAxis(column+" "+field, width)
}

// vectorsOf returns the name of the first number of each vector.
func vectorsOf(in ...axis) axis {
	return slices.DeleteFunc(slices.Concat(in...), func(name string) bool { return !strings.HasSuffix(name, "/0") })
}

// nameParts adds to nameInputs what NestedAxes needs. It returns nil if the result has no names.
func (a Axes) nameParts(b placed, in []axis) (names axis) {
	switch b.Type {
	case embeddingBlock.name, historyBlock.name, weightsBlock.name:
		column := cmp.Or(b.Column, Embedding)
		if b.Type == weightsBlock.name {
			column = Linear
		}
		for _, field := range b.fields {
			names = append(names, a.vectorOf(column, field, b.width/len(b.fields))...)
		}
	case poolBlock.name:
		return in[0]
	case sumVectorsBlock.name:
		names = vectorAxis("sum "+b.Name, b.width)
		for _, term := range a.net.blocks {
			if slices.Contains(b.Inputs, term.Name) && (term.Type == biasBlock.name || term.Type == linearBlock.name) {
				a.nameOutputs(term, names)
			}
		}
	case pairProductsBlock.name:
		vectors := vectorsOf(in...)
		for i := 0; i < len(vectors) && len(vectors)*(len(vectors)-1) == 2*b.width; i++ {
			for _, second := range vectors[i+1:] {
				names = append(names, "pair "+vectors[i]+" "+second)
			}
		}
	case mlpBlock.name:
		if cmp.Or(b.Tower, MLP) == MLP {
			return a.nameUnits(b)
		}
	}
	return names
}

// nameUnits names the hidden units of an MLP, and returns them if they are its result.
func (a Axes) nameUnits(b placed) (units axis) {
	for i, width := range b.Hidden {
		layer := fmt.Sprint(b.Name, ".", i)
		units = vectorAxis("units "+layer, width)
		for _, p := range b.params {
			if strings.HasPrefix(p.Name, layer+".") {
				a.tensors[p.Name][0] = units
			} else if p.Name == fmt.Sprint(b.Name, ".", i+1, ".weight") {
				a.tensors[p.Name][1] = units
			}
		}
	}
	if b.Outputs > 0 {
		return nil
	}
	return units
}
