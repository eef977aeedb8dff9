package model

import (
	"cmp"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var linearBlock = blockType{name: "linear", least: 1, most: blocksMax, events: mapsEvents, settings: "outputs no_bias", build: buildLinear,
	doc: "A fully connected layer without an activation."}

func buildLinear(b *site) (op, error) {
	if len(b.in) > 1 && b.Outputs <= 1 && !b.NoBias {
		return joinedLinear(b), nil
	}
	b.join()
	l := &layer.Linear{In: b.in[0].width(), Out: cmp.Or(b.Outputs, 1)}
	zeros, ignored := make([]float32, l.Out), make([]float32, l.Out)
	bias := func(p [][]float32, otherwise []float32) []float32 {
		if b.NoBias {
			return otherwise
		}
		return p[1]
	}
	o := op{shape: flat(l.Out), params: layer.LinearParams(b.Name, l.In, l.Out),
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x[0], c.p[0], bias(c.p, zeros), c.n); return c.y },
		backward: func(c *call) { l.Backward(b.wanted(c), c.dp[0], bias(c.dp, ignored), c.dy, c.p[0]) },
		graph: func(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
			if b.NoBias {
				return l.Graph(g, x[0], p[0], "")
			}
			return l.Graph(g, x[0], p[0], p[1])
		},
	}
	if b.NoBias {
		o.params = o.params[:1]
	} else {
		o.layerInputs = b.joinedInput
	}
	if l.Out > 1 { // a matrix product, which wants many samples at a time
		o.scorer = l
	} else {
		o.goOn = l.Continue
		o.deferSums = l.Defer
	}
	return o, nil
}

// wanted returns the gradient of the only input, or nil if it need not be computed.
func (b *site) wanted(c *call) []float32 {
	if b.in[0].given {
		return nil
	}
	return c.dx[0]
}

// joinedLinear reads its inputs where they are. For a single output, copying them would take longer than the product.
func joinedLinear(b *site) op {
	l := &layer.Joined{}
	for _, v := range b.in {
		l.Widths = append(l.Widths, v.width())
	}
	return op{shape: flat(1), params: layer.LinearParams(b.Name, l.In(), 1), layerInputs: b.joinedInput,
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x, c.p[0], c.p[1]); return c.y },
		backward: func(c *call) { l.Backward(c.dx, c.dp[0], c.dp[1], c.dy, c.p[0]) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, x, p[0], p[1]) },
	}
}
