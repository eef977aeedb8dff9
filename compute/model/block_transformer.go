package model

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/random"
)

var (
	transformerBlock = blockType{name: "transformer", least: 2, most: 2, events: reducesEvents, settings: "heads dropout", build: buildTransformer,
		doc: "The transformer layer of BST over the events of a history (the first input) and a candidate (the second). Its result is the candidate's state."}
	causalEncoderBlock = blockType{name: "causal_encoder", least: 1, most: 1, events: reducesEvents, settings: "layers heads dropout", build: buildCausalEncoder,
		doc: "The causal transformer of SASRec over a history. Its result is the state of the newest event."}
)

// Only one state of each sample is wanted, so the last layer has one query. Its cost grows with the events, and not with their square.

func buildTransformer(b *site) (op, error) {
	events, x, err := b.candidate()
	if err = cmp.Or(err, b.checkHeads()); err != nil {
		return op{}, err
	}
	attended := b.attend("attention", b.positioned(events, 1, true), x, x)
	x = b.normalized("norm1", b.residual(x, b.projected("out", attended)))
	return b.ends(b.normalized("norm2", b.residual(x, b.feedForward("mlp", x))))
}

func buildCausalEncoder(b *site) (op, error) {
	if err := b.checkHeads(); err != nil {
		return op{}, err
	}
	x := b.positioned(b.in[0], float32(math.Sqrt(float64(b.in[0].width()))), false)
	x = b.part(dropoutBlock, Block{Dropout: b.Dropout}, x)
	for i, layers := 0, cmp.Or(b.Layers, 1); i < layers; i++ {
		name := fmt.Sprint(i, ".")
		attended := b.normalized(name+"norm1", x)
		if i < layers-1 {
			attended = b.attendCausally(name+"attention", attended)
		} else {
			x, attended = b.newest(x), b.attend(name+"attention", attended, b.newest(attended))
		}
		x = b.residual(x, b.projected(name+"out", attended))
		x = b.residual(x, b.feedForward(name+"mlp", b.normalized(name+"norm2", x)))
	}
	return b.ends(b.normalized("norm", x))
}

func (b *site) checkHeads() error {
	if b.Heads = cmp.Or(b.Heads, 1); b.in[0].width()%b.Heads != 0 {
		return fmt.Errorf("its %d heads must divide the size of an event", b.Heads)
	}
	return nil
}

func (b *site) normalized(name string, x *value) *value {
	return b.part(layerNormBlock, Block{Name: name}, x)
}

func (b *site) projected(name string, x *value) *value {
	return b.part(linearBlock, Block{Name: name, Outputs: x.width()}, x)
}

func (b *site) feedForward(name string, x *value) *value {
	return b.part(mlpBlock, Block{Name: name, Hidden: []int{x.width()}, Outputs: x.width()}, x)
}

func (b *site) residual(x, change *value) *value {
	return b.part(addBlock, Block{}, x, b.part(dropoutBlock, Block{Dropout: b.Dropout}, change))
}

// attend lets a vector of each sample attend to its events, and to a token if there is one.
func (b *site) attend(name string, events, from *value, token ...*value) *value {
	h, l := events.history, &layer.QueryAttention{Width: events.width(), Heads: b.Heads}
	return b.step(op{shape: events.shape, reduces: true, params: l.Params(b.Name + "." + name), flops: 4 * l.Width * (l.Width + l.Heads*h.Last),
		forward: func(c *call) []float32 {
			l.Forward(c.p, c.result(), c.x[0], c.x[1], optional(c.x, 2), h.spans)
			return c.y
		},
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dx[1], optional(c.dx, 2), c.dy) },
		graph: func(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
			return l.Graph(g, p, x[0], x[1], optional(x, 2), h.mask, h.Last)
		},
	}, append([]*value{events, b.projected(name+".query", from)}, token...)...)
}

func optional[T any](all []T, i int) (none T) {
	if i < len(all) {
		return all[i]
	}
	return none
}

func (b *site) attendCausally(name string, x *value) *value {
	h, l := x.history, &layer.CausalAttention{Width: x.width(), Heads: b.Heads}
	return b.step(op{shape: x.shape, flops: 4 * h.Last * l.Width,
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x[0], c.x[1], c.x[2], h.spans); return c.y },
		backward: func(c *call) { l.Backward(c.dx[0], c.dx[1], c.dx[2], c.dy) },
		graph:    func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return l.Graph(g, x[0], x[1], x[2], h.Last) },
	}, b.projected(name+".query", x), b.projected(name+".key", x), b.projected(name+".value", x))
}

// positioned scales events and adds a trained vector for the place of each, counted from the newest or from the oldest.
func (b *site) positioned(x *value, scale float32, fromNewest bool) *value {
	h, width := x.history, x.width()
	var place []int32
	return b.step(op{shape: x.shape, flops: 2 * width,
		params: []Param{{Name: b.Name + ".position", Shape: []int{h.Last, width}, Init: random.Init{Kind: "normal", Scale: 0.01}}},
		forward: func(c *call) []float32 {
			place = place[:0]
			for i, end := range h.spans[1:] {
				for j := range end - h.spans[i] {
					place = append(place, j)
				}
				if fromNewest {
					slices.Reverse(place[h.spans[i]:])
				}
			}
			kernel.GatherRows(c.result(), width, c.p[0], width, place)
			kernel.Axpy(scale, c.x[0], c.y)
			return c.y
		},
		backward: func(c *call) {
			clear(c.dp[0])
			kernel.ScatterRows(c.dp[0], width, c.dy, width, place)
			copy(c.dx[0], c.dy)
			kernel.Scale(scale, c.dx[0])
		},
		graph: func(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
			positions := p[0]
			if fromNewest {
				positions = h.byDistance(g, p[0])
			}
			return g.Reshape(g.Do("Add", g.Reshape(g.Do("Mul", x[0], g.Scalar(scale)), -1, h.Last, width), positions), -1, width)
		},
	}, x)
}

// newest is the last event of each sample, or zeros. The biases of the layers behind it give an empty history its vector.
func (b *site) newest(x *value) *value {
	h, width := x.history, x.width()
	return b.step(op{shape: x.shape, reduces: true, adds: true,
		forward: func(c *call) []float32 {
			clear(c.result())
			for i := range c.n {
				if lo, hi := h.spans.Of(i); lo < hi {
					copy(row(c.y, i, width), row(c.x[0], hi-1, width))
				}
			}
			return c.y
		},
		backward: func(c *call) {
			if !c.add {
				clear(c.dx[0])
			}
			for i := range c.n {
				if lo, hi := h.spans.Of(i); lo < hi {
					kernel.Add(row(c.dx[0], hi-1, width), row(c.dy, i, width))
				}
			}
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			return h.weighted(g, x[0], g.Do("Where", g.Do("Equal", h.distances(g), g.Scalar(0)), g.Scalar(1), g.Scalar(0)), width)
		},
	}, x)
}
