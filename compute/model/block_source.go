package model

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

// The blocks without inputs.
var (
	embeddingBlock = blockType{name: "embedding", settings: "fields column field_aware", build: buildEmbedding,
		doc: "The embeddings of a group of fields, one vector for each."}
	weightsBlock = blockType{name: "weights", settings: "fields", build: func(b *site) (op, error) { return b.readColumn(Linear, 1) },
		doc: "The first-order weights of a group of fields, one number for each."}
	denseBlock = blockType{name: "dense", settings: "fields", build: buildDense,
		doc: "A group of dense inputs, as one vector."}
	biasBlock = blockType{name: "bias", settings: "outputs", build: buildBias,
		doc: "A trained vector that is the same for all records."}
)

// The further embeddings that a value can have.
const (
	contextColumn = "context"
	vectorColumn  = "vector"
)

// EmbeddingColumns lists the values of Block.Column.
func EmbeddingColumns() []string { return []string{Embedding, contextColumn, vectorColumn} }

func buildEmbedding(b *site) (op, error) {
	column, dim := cmp.Or(b.Column, Embedding), b.spec.EmbeddingDim
	if b.FieldAware {
		dim *= len(b.sig.Fields) - 1
	}
	switch {
	case !slices.Contains(EmbeddingColumns(), column):
		return op{}, fmt.Errorf("its column must be one of %s", strings.Join(EmbeddingColumns(), ", "))
	case dim > ColumnWidthMax:
		return op{}, fmt.Errorf("a value would have %d weights, at most %d are possible; lower embedding_dim", dim, ColumnWidthMax)
	}
	return b.readColumn(column, dim)
}

// source makes an input of the network the block's input.
func (b *site) source(column string, s shape) {
	i := slices.IndexFunc(b.net.sources, func(v *value) bool { return v.column == column && v.history == nil })
	if i < 0 {
		i, b.net.sources = len(b.net.sources), append(b.net.sources, &value{shape: s, column: column, given: column == ""})
	}
	b.in = []*value{b.net.sources[i]}
}

// chosen returns the places of the block's fields among some ports; without any, those of all.
func (b *site) chosen(ports []Port, where string) (places []int, err error) {
	for _, name := range b.Fields {
		at := portNamed(ports, name)
		if at < 0 {
			return nil, fmt.Errorf("there is no %q in %s", name, where)
		}
		places = append(places, at)
	}
	for at := 0; at < len(ports) && len(b.Fields) == 0; at++ {
		places = append(places, at)
	}
	if places = slices.DeleteFunc(places, func(at int) bool { return ports[at].Unused }); len(places) == 0 {
		return nil, errors.New("all its fields are unused")
	}
	for _, at := range places {
		b.reads(ports[at])
		b.names = append(b.names, ports[at].Name)
	}
	return places, nil
}

func (b *site) readColumn(column string, dim int) (op, error) {
	if b.source(column, shape{len(b.sig.Fields), dim}); b.in[0].dim != dim {
		return op{}, errors.New("the blocks that read one column must agree on field_aware; give this one another column")
	}
	fields, err := b.chosen(b.sig.Fields, "spec.data.fields")
	if err != nil {
		return op{}, err
	}
	b.in[0] = b.scaled(b.in[0])
	for _, f := range fields {
		b.net.pooled[f] = true
	}
	var spans []span
	var zero []bool
	for _, f := range fields {
		spans = append(spans, span{port: f, first: b.placeIn(b.in[0], f) * dim, n: dim})
		for d := 0; d < dim && column == Embedding && b.sig.Used != nil; d++ {
			zero = append(zero, !b.sig.Used[f*dim+d])
		}
	}
	if len(b.Fields) == 0 && len(fields) == b.in[0].fields {
		b.in[0].zero = zero
		return op{shape: b.in[0].shape}, nil
	}
	o := pick(shape{len(fields), dim}, b.in[0].width(), spans)
	o.zero = zero
	return o, nil
}

func buildDense(b *site) (op, error) {
	all := b.sig.Dense
	if len(all) == 0 {
		return op{}, errors.New("the job has no dense inputs; list them in spec.data.dense")
	}
	b.source("", flat(totalSize(all)))
	inputs, err := b.chosen(all, "spec.data.dense")
	var spans []span
	width := 0
	for _, i := range inputs {
		spans, width = append(spans, span{port: len(b.sig.Fields) + i, first: totalSize(all[:i]), n: all[i].Size}), width+all[i].Size
	}
	return pick(flat(width), b.in[0].width(), spans), err
}

// span is where the numbers of a field or a dense input are in a row. port is its place in Input.Context.
type span struct{ port, first, n int }

// inContext reports whether a field or a dense input is known to be equal in all samples.
func (x *Input) inContext(port int) bool {
	return port < x.Shared || port < len(x.Context) && x.Context[port]
}

// pick copies some spans out of rows of the width whole.
func pick(out shape, whole int, spans []span) op {
	var runs []span // neighbors are moved by one call
	for _, s := range spans {
		if last := len(runs) - 1; last >= 0 && runs[last].first+runs[last].n == s.first {
			runs[last].n += s.n
		} else {
			runs = append(runs, s)
		}
	}
	return op{shape: out, adds: true,
		forward: func(c *call) []float32 {
			y := c.result()[:0]
			for x := c.x[0]; len(x) > 0; x = x[whole:] {
				for _, s := range runs {
					y = append(y, x[s.first:][:s.n]...)
				}
			}
			return y
		},
		backward: func(c *call) {
			if !c.add {
				clear(c.dx[0])
			}
			dy := c.dy
			for dx := c.dx[0]; len(dx) > 0; dx = dx[whole:] {
				for _, s := range runs {
					kernel.Add(dx[s.first:][:s.n], dy[:s.n])
					dy = dy[s.n:]
				}
			}
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			var all []int
			for _, s := range spans {
				all = append(all, places(s.first, s.n)...)
			}
			return g.Pick(x[0], 1, all)
		},
		same: func(c *call) (n int) {
			for i := 0; i < len(spans) && c.in.inContext(spans[i].port); i++ {
				n += spans[i].n
			}
			return n
		},
	}
}

func buildBias(b *site) (op, error) {
	width, goesOn := cmp.Or(b.Outputs, 1), false
	var deferred *layer.Deferred
	return op{shape: flat(width), params: []Param{{Name: b.Name, Shape: []int{width}}},
		forward: func(c *call) []float32 { return repeat(c.result(), c.p[0], c.n) },
		backward: func(c *call) {
			if deferred != nil {
				deferred.Bias(c.dp[0], c.dy)
				return
			}
			if !goesOn {
				clear(c.dp[0])
			}
			goesOn = false
			kernel.SumRows(c.dp[0], c.dy)
		},
		graph: func(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
			return g.Do("Add", g.Do("Expand", g.Scalar(0), g.Do("Shape", g.Pick(x[0], 1, []int{0}))), p[0])
		},
		same:      func(*call) int { return width },
		goOn:      func() { goesOn = true },
		deferSums: func(d *layer.Deferred) { deferred = d },
	}, nil
}
