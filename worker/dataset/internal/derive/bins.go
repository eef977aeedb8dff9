package derive

import "slices"

// Position is where a number lies among the edges of a quantile field: at an edge, and a share of the way to the next one.
type Position struct {
	// Edge is negative for a missing number.
	Edge  int32
	Share float32
}

// position returns the Position of a number whose bin is known.
func (f *Field) position(x float32, at int) Position {
	if at == len(f.edges)-1 || x <= f.edges[at] {
		return Position{Edge: int32(at)}
	}
	lo, hi := float64(f.edges[at]), float64(f.edges[at+1])
	return Position{int32(at), float32((float64(x) - lo) / (hi - lo))}
}

// Bins has the values that the numbers of a quantile field read. A value is a key, or whatever stands for one.
type Bins[V any] struct {
	Edges []V
	// All numbers share Trend, so that a trend is learned from all records.
	Trend, Missing V
	EdgeWeight     float32
}

// BinValues is the most values that a number reads.
const BinValues = 3

// Put writes the values and the weights of a position, and returns how many there are.
func (b *Bins[V]) Put(values []V, weights []float32, p Position) (n int) {
	if p.Edge < 0 {
		values[0], weights[0] = b.Missing, 1
		return 1
	}
	values[0], weights[0] = b.Edges[p.Edge], b.EdgeWeight*(1-p.Share)
	n = 1
	if p.Share > 0 {
		values[1], weights[1] = b.Edges[p.Edge+1], b.EdgeWeight*p.Share
		n = 2
	}
	last := len(b.Edges) - 1
	if last == 0 {
		return n
	}
	values[n], weights[n] = b.Trend, 2*(float32(p.Edge)+p.Share)/float32(last)-1
	return n + 1
}

// MapBins returns the same bins with other values.
func MapBins[V, W any](b *Bins[V], of func(V) W) Bins[W] {
	mapped := Bins[W]{Trend: of(b.Trend), Missing: of(b.Missing), EdgeWeight: b.EdgeWeight, Edges: slices.Grow([]W(nil), len(b.Edges))}
	for _, edge := range b.Edges {
		mapped.Edges = append(mapped.Edges, of(edge))
	}
	return mapped
}
