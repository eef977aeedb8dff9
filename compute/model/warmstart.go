package model

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
)

// Axes says which weights of a network belong to which dense input or class, so that a warm start can match them by name.
type Axes struct {
	// tensors has the axes of each tensor by its name.
	tensors map[string][]axis
	params  []Param
	// Unmatched lists the multiclass tasks whose classes have no weights of their own.
	Unmatched []string
}

// axis has a name for each position along one dimension of a tensor or a result. Most names are empty.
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

// AxesOf returns those of a model that was built for these dense inputs and tasks.
func AxesOf(m Model, dense []Port, tasks []Task) Axes { return axesOf(m, dense, tasks, false) }

func axesOf(m Model, dense []Port, tasks []Task, nested bool) Axes {
	net := networkOf(m)
	a := Axes{tensors: map[string][]axis{}, params: net.params}
	for _, p := range net.params {
		for _, size := range p.Shape {
			a.tensors[p.Name] = append(a.tensors[p.Name], make(axis, size))
		}
	}
	results := map[string]axis{}
	for _, b := range net.blocks {
		var in []axis
		for _, name := range b.Inputs {
			in = append(in, results[name])
		}
		results[b.Name] = a.nameInputs(b, in)
		if nested {
			copy(results[b.Name], a.nameParts(net.blocks, b, in))
		} else if b.Type == denseBlock.name {
			results[b.Name] = denseAxis(b.Fields, dense)
		}
	}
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

// nameInputs passes the names of a block's inputs on to its tensors, and returns those of its result.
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
	return make(axis, b.width)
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

// Move rearranges a tensor of an earlier network.
type Move struct {
	// from has, for each dimension and position, the earlier position or -1. was is the earlier shape.
	from [][]int
	was  []int
	to   Param
}

// Moves returns, by name, the tensors whose dense inputs or classes are not where they were in an earlier network. It leaves
// out those whose shape has changed for another reason.
func (a Axes) Moves(earlier Axes) map[string]Move {
	moves := map[string]Move{}
	for _, p := range a.params {
		old, now := earlier.tensors[p.Name], a.tensors[p.Name]
		if len(old) != len(now) || slices.EqualFunc(old, now, slices.Equal) {
			continue
		}
		m := Move{to: p}
		for d := range now {
			if from, ok := now[d].within(old[d]); ok {
				m.from, m.was = append(m.from, from), append(m.was, len(old[d]))
			}
		}
		if len(m.from) == len(now) {
			moves[p.Name] = m
		}
	}
	return moves
}

// within returns the position of each name in another axis, or -1. Equal names are matched in their order, and both axes must
// have equally many empty ones.
func (x axis) within(old axis) (from []int, ok bool) {
	left := map[string][]int{}
	for i, name := range old {
		left[name] = append(left[name], i)
	}
	for _, name := range x {
		switch at := left[name]; {
		case len(at) > 0:
			from, left[name] = append(from, at[0]), at[1:]
		case name == "":
			return nil, false
		default:
			from = append(from, -1)
		}
	}
	return from, len(left[""]) == 0
}

// Size is the number of weights after the move.
func (m Move) Size() int { return m.to.Size() }

// From returns the earlier position of each one along a dimension, or -1.
func (m Move) From(dimension int) []int { return m.from[dimension] }

// Adds reports whether some of the weights are new.
func (m Move) Adds() bool { return slices.Contains(slices.Concat(m.from...), -1) }

// Apply rearranges the earlier weights, and the optimizer's slots behind them if these come one for each weight. New weights
// are zero, so that they change no score, unless they are the gains of a normalization.
func (m Move) Apply(data []float32) (moved []float32) {
	size, fill := Param{Shape: m.was}.Size(), float32(0)
	if m.to.Init.Kind == random.Constant {
		fill = m.to.Init.Scale
	}
	for ; len(data) >= size; data, fill = data[size:], 0 {
		if moved = m.gather(moved, data[:size], 0, fill); len(data)%size != 0 {
			break
		}
	}
	return moved
}

// gather appends what becomes of a slice of the earlier tensor that spans the dimensions from d on.
func (m Move) gather(dst, old []float32, d int, fill float32) []float32 {
	if d == len(m.from) {
		return append(dst, old[0])
	}
	for _, at := range m.from[d] {
		if at >= 0 {
			dst = m.gather(dst, row(old, at, len(old)/m.was[d]), d+1, fill)
		} else {
			dst = append(dst, slices.Repeat([]float32{fill}, Param{Shape: m.to.Shape[d+1:]}.Size())...)
		}
	}
	return dst
}
