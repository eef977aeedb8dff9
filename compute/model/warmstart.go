package model

import (
	"fmt"
	"slices"
)

// Axes says which weights of a network belong to which field, dense input or class, so that a warm start can match them by name.
type Axes struct {
	// tensors has the axes of each tensor by its name.
	tensors map[string][]axis
	net     *network
	tasks   []Task
	// silent lists the new fields whose rows all start at zero.
	silent []string
	// terms marks the weights of linear blocks whose results are added to others.
	terms map[string]bool
	// Unmatched lists the multiclass tasks whose classes have no weights of their own.
	Unmatched []string
}

// axis has a name for each position along one dimension of a tensor or a result. A name may be empty.
type axis []string

// placed is a block with the width of its result and its tensors.
type placed struct {
	Block
	width  int
	params []Param
	// fields are those that it reads, and skipped marks the inputs that it has no weights for.
	fields  []string
	skipped []bool
}

// AxesOf returns those of a model that was built for these tasks. silent lists the fields that an earlier model lacks, and whose
// rows all start at zero.
func AxesOf(m Model, tasks []Task, silent ...string) Axes {
	a := unnamedAxes(m)
	a.tasks, a.silent, a.terms = tasks, silent, map[string]bool{}
	a.nameBlocks(a.nameForWarmStart)
	net := a.net
	for _, t := range tasks {
		last := slices.IndexFunc(net.blocks, func(b placed) bool { return b.Task == t.Name })
		if last < 0 {
			last = len(net.blocks) - 1
		}
		if len(t.Classes) > 0 && !a.nameClasses(net.blocks, last, t.Classes) {
			a.Unmatched = append(a.Unmatched, t.Name)
		}
	}
	return a
}

func unnamedAxes(m Model) Axes {
	a := Axes{tensors: map[string][]axis{}, net: networkOf(m)}
	for _, p := range a.net.params {
		for _, size := range p.Shape {
			a.tensors[p.Name] = append(a.tensors[p.Name], make(axis, size))
		}
	}
	return a
}

// nameBlocks passes names through the network. own names the results that are more than a copy of the block's inputs.
func (a Axes) nameBlocks(own func(b placed, in []axis) axis) {
	a.nameScales()
	results := map[string]axis{}
	for _, b := range a.net.blocks {
		var in []axis
		for _, name := range b.Inputs {
			in = append(in, results[name])
		}
		names := a.nameInputs(b, in)
		if names == nil {
			names = make(axis, b.width)
			copy(names, own(b, in))
		}
		results[b.Name] = names
	}
}

// denseAxis names the numbers of some dense inputs, or of all. A vector of another size counts as another input.
func denseAxis(chosen []string, all []Port) (names axis) {
	if len(chosen) == 0 {
		chosen = namesOf(all, func(Port) bool { return true })
	}
	for _, name := range chosen {
		size := all[portNamed(all, name)].Size
		for i := range size {
			names = append(names, fmt.Sprintf("%s %d/%d", name, i, size))
		}
	}
	return names
}

// nameInputs passes the names of a block's inputs on to its tensors, and returns those of its result if it passes them on too.
func (a Axes) nameInputs(b placed, in []axis) axis {
	var joined axis
	for i, name := range slices.Concat(in...) {
		if b.skipped == nil || !b.skipped[i] {
			joined = append(joined, name)
		}
	}
	name := func(param, dimension int, names axis) { a.tensors[b.params[param].Name][dimension] = names }
	switch b.Type {
	case concatBlock.name, dropoutBlock.name:
		return joined
	case addBlock.name, multiplyBlock.name:
		if !slices.ContainsFunc(in, func(other axis) bool { return !slices.Equal(other, in[0]) }) {
			return in[0]
		}
	case linearBlock.name, mlpBlock.name:
		if name(0, 1, joined); b.Tower == Routed {
			name(2, 1, joined)
		}
	case gateBlock.name:
		if a.nameOutputs(b, in[0]); len(in) > 1 {
			name(0, 1, in[1])
		}
		return in[0]
	case crossBlock.name, crossV2Block.name, layerNormBlock.name:
		for i, p := range b.params {
			if b.LowRank == 0 || i%4 != 2 { // the third tensor of a mixture's layer is within the rank
				name(i, min(1, len(p.Shape)-1), joined)
			}
			if b.Type == crossV2Block.name && b.LowRank == 0 {
				name(i, 0, joined)
			}
		}
		return joined
	}
	return nil
}

// nameOutputs names the rows of the weights and of the bias with which a block ends.
func (a Axes) nameOutputs(b placed, names axis) {
	for _, p := range b.params[max(0, len(b.params)-2):] {
		a.tensors[p.Name][0] = names
	}
}

// nameClasses names the weights that compute the logits in a block's result, and reports whether it has found them.
func (a Axes) nameClasses(blocks []placed, at int, classes axis) bool {
	switch b := blocks[at]; {
	case b.width != len(classes):
	case b.Outputs == len(classes):
		a.nameOutputs(b, classes)
		return true
	case b.Type == addBlock.name || b.Type == multiplyBlock.name || b.Type == dropoutBlock.name:
		return !slices.ContainsFunc(b.Inputs, func(name string) bool {
			return !a.nameClasses(blocks, slices.IndexFunc(blocks, func(b placed) bool { return b.Name == name }), classes)
		})
	}
	return false
}
