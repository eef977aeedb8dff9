package model

import (
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

// Move rearranges a tensor of an earlier network.
type Move struct {
	// from has, for each dimension and position, the earlier position, added or addedSilent. was is the earlier shape.
	from [][]int
	was  []int
	to   Param
}

// The positions that an earlier tensor lacks.
const (
	added       = -1
	addedSilent = -2
)

// Moves returns, by name, the tensors whose named positions are not where they were in an earlier network. It leaves out
// those whose shape has changed for another reason. A new term of a sum is moved from nothing, so that it starts at zero.
func (a Axes) Moves(earlier Axes) map[string]Move {
	moves := map[string]Move{}
	for _, p := range a.net.params {
		old, now := earlier.tensors[p.Name], a.tensors[p.Name]
		m := Move{to: p}
		if old == nil && a.terms[p.Name] {
			moves[p.Name] = m
		}
		if len(old) != len(now) || slices.EqualFunc(old, now, slices.Equal) {
			continue
		}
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

// within returns the position of each name in another axis. Equal names are matched in their order, and both axes must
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
		case isSilent(name):
			from = append(from, addedSilent)
		default:
			from = append(from, added)
		}
	}
	return from, len(left[""]) == 0
}

// Size is the number of weights after the move.
func (m Move) Size() int { return m.to.Size() }

// From returns the earlier position of each one along a dimension. It is negative for a new one.
func (m Move) From(dimension int) []int { return m.from[dimension] }

// New reports whether the earlier network lacks the tensor.
func (m Move) New() bool { return m.from == nil }

// Adds reports whether some of the weights are new, and start at zero.
func (m Move) Adds() bool { return m.New() || slices.Contains(slices.Concat(m.from...), added) }

// Apply rearranges the earlier weights, and the optimizer's slots behind them if these come one for each weight. New weights
// are zero, so that they change no score. Those of silent fields and the gains of a normalization have their usual first values.
func (m Move) Apply(data []float32) []float32 {
	moved := make([]float32, m.Size())
	if m.New() {
		return moved
	}
	m.to.Init.Fill(moved, nameStream(m.to.Name))
	size := Param{Shape: m.was}.Size()
	m.gather(moved, data[:size], 0)
	for at := size; at < len(data) && len(data)%size == 0; at += size {
		moved = append(moved, make([]float32, m.Size())...)
		Move{from: m.from, was: m.was}.gather(moved[len(moved)-m.Size():], data[at:][:size], 0)
	}
	return moved
}

// gather overwrites a slice of the tensor that spans the dimensions from d on, except where it keeps its first values.
func (m Move) gather(dst, old []float32, d int) {
	if d == len(m.from) {
		dst[0] = old[0]
		return
	}
	for i, at := range m.from[d] {
		part := row(dst, i, len(dst)/len(m.from[d]))
		if at >= 0 {
			m.gather(part, row(old, at, len(old)/m.was[d]), d+1)
		} else if at == added && m.to.Init.Kind != random.Constant {
			clear(part)
		}
	}
}

// nameStream is a random stream that depends only on a name.
func nameStream(name string) uint64 {
	return random.Stream(uint64(shard.NewHasher(name)), random.InitDense, 0, 0, 0)
}
