package model

import (
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var layerNormBlock = blockType{name: "layer_norm", least: 1, most: 1, events: mapsEvents, build: buildLayerNorm,
	doc: "Layer normalization over all numbers of its input."}

func buildLayerNorm(b *site) (op, error) {
	l := &layer.LayerNorm{Width: b.in[0].width()}
	return op{shape: b.in[0].shape, params: l.Params(b.Name),
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x[0], c.p[0], c.p[1], c.n); return c.y },
		backward: func(c *call) { l.Backward(c.dx[0], c.dp[0], c.dp[1], c.dy, c.p[0]) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, x[0], p[0], p[1]) },
	}, nil
}
