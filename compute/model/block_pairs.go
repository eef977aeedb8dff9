package model

import (
	"cmp"
	"errors"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

// The blocks that multiply the vectors of their input with each other.
var (
	fmBlock = blockType{name: "fm", least: 1, most: blocksMax, settings: "factor", build: ofVectors(buildFM),
		doc: "The sum of the dot products of all pairs of vectors, as in a factorization machine."}
	ffmBlock = blockType{name: "ffm", least: 1, most: 1, build: buildFFM,
		doc: "The same for a field-aware factorization machine. Its input is an embedding of all fields with `field_aware`."}
	pairProductsBlock = blockType{name: "pair_products", least: 1, most: blocksMax, build: ofVectors(buildPairProducts),
		doc: "The dot products of all pairs of vectors."}
	biInteractionBlock = blockType{name: "bi_interaction", least: 1, most: blocksMax, build: ofVectors(buildBiInteraction),
		doc: "The sum of the element-wise products of all pairs of vectors, as in NFM."}
	cinBlock = blockType{name: "cin", least: 1, most: blocksMax, settings: "hidden", build: ofVectors(buildCIN),
		doc: "The compressed interaction network of xDeepFM. `hidden` lists the feature maps of its layers."}
)

// ofVectors joins the inputs of a block that relates vectors of one length to each other.
func ofVectors(build func(b *site, in shape) (op, error)) func(*site) (op, error) {
	return func(b *site) (op, error) {
		if err := b.joinVectors(); err != nil {
			return op{}, err
		}
		if b.in[0].fields < min(2, len(b.sig.Fields)) {
			return op{}, errors.New("it needs several vectors, such as those of an embedding block")
		}
		return build(b, b.in[0].shape)
	}
}

func buildFM(b *site, in shape) (op, error) {
	l, factor := &layer.FM{Fields: in.fields, Dim: in.dim}, cmp.Or(b.Factor, 1)
	return op{shape: flat(1), flops: 3 * in.width(), adds: true,
		forward: func(c *call) []float32 {
			l.Forward(c.result(), c.x[0])
			kernel.Scale(factor, c.y)
			return c.y
		},
		backward: func(c *call) {
			kernel.Scale(factor, c.dy)
			l.Backward(c.dx[0], c.dy, c.add)
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			return g.Do("Mul", l.Graph(g, x[0]), g.Scalar(factor))
		},
	}, nil
}

func buildFFM(b *site) (op, error) {
	in := b.in[0]
	l := &layer.FieldAware{Fields: in.fields, Dim: b.spec.EmbeddingDim}
	if in.dim != (in.fields-1)*l.Dim {
		return op{}, errors.New("its input must be an embedding of all fields with field_aware")
	}
	return op{shape: flat(1), flops: in.width(),
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x[0]); return c.y },
		backward: func(c *call) { l.Backward(c.dx[0], c.dy) },
		graph:    func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return l.Graph(g, x[0]) },
	}, nil
}

func buildPairProducts(_ *site, in shape) (op, error) {
	l := &layer.PairProducts{Fields: in.fields, Dim: in.dim}
	return op{shape: flat(l.Pairs()), flops: 2 * l.Pairs() * in.dim, adds: true,
		forward: func(c *call) []float32 {
			l.Shared = c.same[0] / in.dim
			l.Forward(c.result(), l.Pairs(), c.x[0], c.n)
			return c.y
		},
		backward: func(c *call) {
			if !c.add {
				clear(c.dx[0])
			}
			l.Backward(c.dx[0], c.dy, l.Pairs())
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return l.Graph(g, x[0]) },
	}, nil
}

func buildBiInteraction(_ *site, in shape) (op, error) {
	l := &layer.BiInteraction{Fields: in.fields, Dim: in.dim}
	return op{shape: flat(in.dim), flops: 3 * in.width(),
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x[0], c.n); return c.y },
		backward: func(c *call) { l.Backward(c.dx[0], c.dy) },
		graph:    func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return l.Graph(g, x[0]) },
	}, nil
}

func buildCIN(b *site, in shape) (op, error) {
	if len(b.Hidden) == 0 {
		return op{}, errors.New("it has no layers; set hidden")
	}
	l := &layer.CIN{Fields: in.fields, Dim: in.dim, Units: b.Hidden}
	o := stack(b, l, flat(l.Width()))
	o.flops = 2 * weightsOf(o.params) * in.dim
	return o, nil
}
