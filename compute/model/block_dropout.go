package model

import (
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var dropoutBlock = blockType{name: "dropout", least: 1, most: 1, events: mapsEvents, settings: "dropout", build: buildDropout,
	doc: "Sets a share of its input to zero in training."}

func buildDropout(b *site) (op, error) {
	if b.Dropout == 0 {
		return op{shape: b.in[0].shape}, nil
	}
	l, stream := &layer.Dropout{Rate: b.Dropout}, b.stream(false)
	return op{shape: b.in[0].shape, same: leastSame, wholeLanes: true,
		forward: func(c *call) []float32 {
			if !c.in.Train {
				return c.x[0]
			}
			l.Forward(c.result(), c.x[0], c.stream(stream))
			return c.y
		},
		backward: func(c *call) { l.Backward(c.dx[0], c.dy) },
		graph:    func(_ *onnx.Graph, _, x []onnx.Value) onnx.Value { return x[0] },
	}, nil
}
