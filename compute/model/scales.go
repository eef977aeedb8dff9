package model

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/random"
)

// Two settings put a step between a column of the embedding tables and the blocks that read it. Both let a training learn in few epochs.
//
// Spec.FieldScales multiplies each dimension of each field by a trained factor. A small factor both shrinks the rows of a field and
// slows them down, so a field that says little shrinks as a whole.
//
// Spec.CenterGradients takes most of a field's mean gradient out. All fields of a record correct the same error, so the corrections
// of a large batch add up and overshoot, which would limit the learning rate of every row. The biases still get the whole error.

// ScalesPrefix and the name of a column make the name of its factors, which are [used fields × width].
const ScalesPrefix = "scales."

const (
	// CenteredSamples is over how many consecutive samples of a lane the mean gradient is taken.
	CenteredSamples = layer.Int8Samples
	// centeredShare of that mean is subtracted. The rest lets the rows of a field move together.
	centeredShare = 0.9
)

// CentersGradients reports whether the pieces and parts of a lane must begin at multiples of CenteredSamples.
func CentersGradients(m Model) bool { return networkOf(m).centered }

// scaled returns what the blocks read of a column. If the model has either step, that has only the fields that are used, so that
// the tensors are the same without the others.
func (c *connector) scaled(column *value) *value {
	if !c.spec.CenterGradients && !c.spec.FieldScales {
		return column
	}
	if column.scaled == nil {
		column.scaled = c.usedOf(column)
		if c.spec.CenterGradients {
			column.scaled = c.add(centerOp(column.scaled.shape), []*value{column.scaled})
			c.net.centered = true
		}
		if c.spec.FieldScales {
			column.scaled = c.add(scaleOp(ScalesPrefix+column.column, column.scaled.shape), []*value{column.scaled})
		}
	}
	return column.scaled
}

// usedOf returns a column without the unused fields.
func (c *connector) usedOf(column *value) *value {
	var spans []span
	for f, field := range c.sig.Fields {
		if !field.Unused {
			spans = append(spans, span{port: f, first: f * column.dim, n: column.dim})
		}
	}
	if len(spans) == column.fields {
		return column
	}
	return c.add(pick(shape{len(spans), column.dim}, column.width(), spans), []*value{column})
}

// placeIn returns the place of a field in a column, which may lack the unused ones.
func (c *connector) placeIn(column *value, field int) int {
	if column.fields == len(c.sig.Fields) {
		return field
	}
	return len(namesOf(c.sig.Fields[:field], func(p Port) bool { return !p.Unused }))
}

// centerOp passes its input on, and centers the gradient. A short last block of samples is centered less, because its mean is mostly noise.
func centerOp(s shape) op {
	width := s.width()
	mean := make([]float32, width)
	return op{shape: s,
		forward: func(c *call) []float32 { return c.x[0] },
		backward: func(c *call) {
			copy(c.dx[0], c.dy)
			for lo := 0; lo < c.n; lo += CenteredSamples {
				n := min(CenteredSamples, c.n-lo)
				block := c.dx[0][lo*width:][:n*width]
				clear(mean)
				kernel.SumRows(mean, block)
				kernel.Scale(-centeredShare/float32(CenteredSamples), mean)
				kernel.AddBias(block, n, width, mean)
			}
		},
		graph: func(_ *onnx.Graph, _, x []onnx.Value) onnx.Value { return x[0] },
		same:  func(c *call) int { return c.same[0] },
	}
}

// scaleOp multiplies each number of its input by a trained factor that begins at 1.
func scaleOp(name string, s shape) op {
	width, goesOn := s.width(), false
	var deferred *layer.Deferred
	multiply := func(y, x, factors []float32) {
		for at := 0; at < len(x); at += width {
			kernel.Mul(y[at:][:width], x[at:][:width], factors)
		}
	}
	return op{shape: s, flops: width,
		params:  []Param{{Name: name, Shape: []int{width}, Init: random.Init{Kind: random.Constant, Scale: 1}}},
		forward: func(c *call) []float32 { multiply(c.result(), c.x[0], c.p[0]); return c.y },
		backward: func(c *call) {
			multiply(c.dx[0], c.dy, c.p[0])
			terms := c.dy // of the factors' gradient, by sample
			kernel.Mul(terms, c.dy, c.x[0])
			if deferred != nil {
				deferred.Bias(c.dp[0], terms)
				return
			}
			if !goesOn {
				clear(c.dp[0])
			}
			goesOn = false
			kernel.SumRows(c.dp[0], terms)
		},
		graph:     func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return g.Do("Mul", x[0], p[0]) },
		same:      func(c *call) int { return c.same[0] },
		goOn:      func() { goesOn = true },
		deferSums: func(d *layer.Deferred) { deferred = d },
	}
}

// nameScales names the factors after their fields and dimensions, as the numbers that they multiply are named.
func (a Axes) nameScales() {
	for _, source := range a.net.sources {
		axes := a.tensors[ScalesPrefix+source.column]
		if axes == nil || source.history != nil {
			continue
		}
		axes[0] = nil
		for _, field := range namesOf(a.net.sig.Fields, func(p Port) bool { return !p.Unused }) {
			axes[0] = append(axes[0], a.vectorOf(source.column, field, source.dim)...)
		}
	}
}
