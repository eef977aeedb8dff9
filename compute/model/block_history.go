package model

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var (
	historyBlock = blockType{name: "history", settings: "fields last match", build: buildHistory,
		doc: "The newest events of a [sequence](histories.md), each with the embeddings of its fields."}
	poolBlock = blockType{name: "pool", least: 1, most: 1, events: reducesEvents, build: buildPool,
		doc: "The mean of a history's events, with a trained weight for each distance from its end."}
)

// The default and the limit of Block.Last.
const (
	DefaultEvents = 50
	EventsMax     = 1024
)

// History is a choice of events that a network reads. Their embeddings, [events, len(Fields)*dim], follow the columns of the Input.
type History struct {
	// Fields are sequence fields that lie side by side.
	Fields []int
	// Last is how many of the newest events are taken.
	Last int
	// Unless Match is -1, only those events count whose value of that field is the sample's value of field Candidate.
	Match, Candidate int
}

// history is a History with the events of the pass under way.
type history struct {
	History
	spans layer.Spans
	mask  onnx.Value
}

// Histories lists those of a model. pooled says of every field whether the model reads it in its columns.
func Histories(m Model) (all []History, pooled []bool) {
	net := networkOf(m)
	for _, v := range net.sources {
		if v.history != nil {
			all = append(all, v.history.History)
		}
	}
	return all, net.pooled
}

func buildHistory(b *site) (op, error) {
	ports, dim := b.sig.Fields, b.spec.EmbeddingDim
	if len(b.Fields) == 0 {
		b.Fields = namesOf(ports, func(p Port) bool { return p.Sequence != "" })
	}
	fields, err := b.chosen(ports, "spec.data.fields")
	if err != nil {
		return op{}, err
	}
	h, sequence := &history{Fields: fields, Last: cmp.Or(b.Last, DefaultEvents), Match: -1}, ports[fields[0]].Sequence
	if sequence == "" || slices.ContainsFunc(fields, func(f int) bool { return ports[f].Sequence != sequence }) {
		return op{}, errors.New("its fields must all have the same sequence in spec.data.fields")
	}
	if b.Match != "" {
		if h.Match = portNamed(ports, b.Match); h.Match < 0 || ports[h.Match].Sequence != sequence || !hasCandidate(ports, ports[h.Match]) {
			return op{}, fmt.Errorf("it can only match a field of sequence %s that shares the rows of a field of the candidate, and %q is none", sequence, b.Match)
		}
		h.Candidate = portNamed(ports, ports[h.Match].Share)
		b.reads(ports[h.Match])
		b.reads(ports[h.Candidate])
	}
	if b.source(Embedding, shape{len(ports), dim}); b.in[0].dim != dim {
		return op{}, errors.New("its embeddings cannot be field-aware")
	}
	b.in[0] = &value{shape: shape{len(fields), dim}, history: h}
	b.net.sources = append(b.net.sources, b.in[0])
	return op{shape: b.in[0].shape}, nil
}

// hasCandidate reports whether a sequence field has the rows of a field that is no sequence.
func hasCandidate(ports []Port, p Port) bool {
	owner := portNamed(ports, p.Share)
	return owner >= 0 && ports[owner].Sequence == ""
}

func namesOf(ports []Port, keep func(Port) bool) (names []string) {
	for _, p := range ports {
		if keep(p) {
			names = append(names, p.Name)
		}
	}
	return names
}

// distances describes how many events follow each one, [n, Last]. It is negative for the padding.
func (h *history) distances(g *onnx.Graph) onnx.Value {
	numbers := make([]float32, h.Last)
	for i := range numbers {
		numbers[i] = float32(i + 1)
	}
	return g.Do("Sub", g.RowSum(h.mask), onnx.Numbers(g, numbers, h.Last))
}

// byDistance describes the row of a table that each event has by its distance from the end.
func (h *history) byDistance(g *onnx.Graph, table onnx.Value) onnx.Value {
	return g.Do("Gather", table, g.With("Cast", onnx.Attrs{"to": int(onnx.Int64)}, g.Do("Max", h.distances(g), g.Scalar(0))))
}

// weighted describes the sum of the events x times weights [n, Last].
func (h *history) weighted(g *onnx.Graph, x, weights onnx.Value, width int) onnx.Value {
	return g.Sum(g.Do("Mul", g.Reshape(x, -1, h.Last, width), g.Reshape(weights, -1, h.Last, 1)), 1)
}

func buildPool(b *site) (op, error) {
	h, width := b.in[0].history, b.in[0].width()
	prior, dWeights := make([]float32, h.Last), make([]float32, h.Last) // weights begin as 1, 1/2, 1/3 and so on
	for d := range prior {
		prior[d] = -kernel.Log1p(float32(d))
	}
	var weights []float32
	return op{shape: b.in[0].shape, reduces: true, params: []Param{{Name: b.Name + ".recency", Shape: []int{h.Last}}}, flops: 2 * h.Last * width,
		forward: func(c *call) []float32 {
			weights = layer.Grow(weights, h.spans.Rows())
			clear(c.result())
			for i := range c.n {
				lo, hi := h.spans.Of(i)
				for d := range hi - lo {
					weights[hi-1-d] = prior[d] + c.p[0][d]
				}
				layer.Softmax(weights[lo:hi])
				kernel.AddWeighted(row(c.y, i, width), weights[lo:hi], c.x[0][lo*width:])
			}
			return c.y
		},
		backward: func(c *call) {
			clear(c.dx[0])
			clear(c.dp[0])
			for i := range c.n {
				lo, hi := h.spans.Of(i)
				dw, dy := dWeights[:hi-lo], row(c.dy, i, width)
				kernel.AddOuter(c.dx[0][lo*width:], weights[lo:hi], dy)
				kernel.Dots(dw, dy, c.x[0][lo*width:])
				layer.SoftmaxGrad(dw, weights[lo:hi])
				for j, g := range dw {
					c.dp[0][len(dw)-1-j] += g
				}
			}
		},
		graph: func(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
			scores := h.byDistance(g, g.Do("Add", p[0], onnx.Numbers(g, prior, h.Last)))
			return h.weighted(g, x[0], layer.MaskedSoftmax(g, scores, h.mask), width)
		},
	}, nil
}
