package model

import "github.com/fathom-train/fathom/compute/onnx"

// Graphed is what all models here implement beside Model: the forward pass in scoring as a
// graph, for runtimes of other people.
type Graphed interface {
	Model
	// Graph adds the nodes from the columns x [n, fields*width] to the logits [n, outputs], with the
	// tensors p; columns and tensors are in the order of Columns and Params.
	// Behind the columns, x has the events of each history [n*Last, width], the dense inputs if any, and the mask of each history.
	Graph(g *onnx.Graph, p, x []onnx.Value) onnx.Value
}

// Graph implements Graphed.
func (m *network) Graph(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
	values := map[*value]onnx.Value{}
	for i, v := range m.sources {
		if values[v] = x[i]; v.history != nil {
			v.history.mask = x[len(m.sources)+i-len(m.columns)]
		}
	}
	for _, b := range m.nodes {
		var in []onnx.Value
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
