package model

import "github.com/fathom-train/fathom/compute/graph"

// Graphed is what all models here implement beside Model: the forward pass in scoring as a
// graph, for runtimes of other people.
type Graphed interface {
	Model
	// Graph adds the nodes from the columns x [n, fields*width] to the logits [n, outputs], with the
	// tensors p; columns and tensors are in the order of Columns and Params. The dense inputs follow the columns, as one matrix.
	Graph(g *graph.Graph, p, x []graph.Value) graph.Value
}

// Graph implements Graphed.
func (m *network) Graph(g *graph.Graph, p, x []graph.Value) graph.Value {
	values := map[*value]graph.Value{}
	for i, v := range m.sources {
		values[v] = x[i]
	}
	for _, b := range m.nodes {
		var in []graph.Value
		for _, v := range b.inputs {
			in = append(in, values[v])
		}
		if len(in) == 0 {
			in = x[:1]
		}
		values[b.out] = b.graph(g, p[b.firstParam:], in)
	}
	return values[m.out]
}

// places counts n numbers from the first on.
func places(first, n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = first + i
	}
	return all
}
