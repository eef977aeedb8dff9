package model

import (
	"errors"
	"slices"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var (
	concatBlock = blockType{name: "concat", least: 1, most: blocksMax, events: mapsEvents, build: func(b *site) (op, error) { return concat(b.in), nil },
		doc: "Its inputs side by side. If all their vectors have one length, they stay separate vectors; otherwise they become one."}
	zipBlock = blockType{name: "zip", least: 2, most: blocksMax, build: buildZip,
		doc: "Joins the first vectors of all its inputs, then the second ones, and so on."}
)

func concat(in []*value) op {
	if len(in) == 1 {
		return op{shape: in[0].shape}
	}
	o := sideBySide(in, 1)
	if dim := in[0].dim; !slices.ContainsFunc(in, func(v *value) bool { return v.dim != dim }) {
		o.shape = shape{o.width() / dim, dim}
	}
	for _, v := range in {
		o.zero = append(append(o.zero, v.zero...), make([]bool, v.width()-len(v.zero))...)
	}
	o.same = func(c *call) (n int) {
		for i, v := range in {
			if n += c.same[i]; c.same[i] < v.width() {
				break
			}
		}
		return n
	}
	return o
}

func buildZip(b *site) (op, error) {
	fields := b.in[0].fields
	if slices.ContainsFunc(b.in, func(v *value) bool { return v.fields != fields }) {
		return op{}, errors.New("its inputs must have the same number of vectors")
	}
	o := sideBySide(b.in, fields)
	o.same = func(c *call) int {
		shared := fields
		for i, v := range b.in {
			shared = min(shared, c.same[i]/v.dim)
		}
		return shared * o.dim
	}
	return o, nil
}

// sideBySide cuts every sample of each input into so many parts, and joins the parts that belong together.
func sideBySide(in []*value, parts int) op {
	widths, total := make([]int, len(in)), 0
	for i, v := range in {
		widths[i] = v.width() / parts
		total += widths[i]
	}
	return op{shape: shape{parts, total},
		forward: func(c *call) []float32 {
			y := c.result()
			for i, at := 0, 0; i < len(in) && c.n > 0; i, at = i+1, at+widths[i] {
				layer.CopyRows(y[at:], total, c.x[i], widths[i], widths[i], c.n*parts)
			}
			return y
		},
		backward: func(c *call) {
			for i, at := 0, 0; i < len(in) && c.n > 0; i, at = i+1, at+widths[i] {
				layer.CopyRows(c.dx[i], widths[i], c.dy[at:], total, widths[i], c.n*parts)
			}
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			for i := range x {
				x[i] = g.Reshape(x[i], -1, widths[i])
			}
			return g.Reshape(g.With("Concat", onnx.Attrs{"axis": 1}, x...), -1, parts*total)
		},
	}
}
