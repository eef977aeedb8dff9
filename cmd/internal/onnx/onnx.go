// Package onnx writes an exported model as an ONNX file, for people who have a runtime
// already: from the values of the fields to the probability, tables included.
//
// The network is described by the model itself (compute/onnx); this package adds what is
// in front of it. Every field is an input; its values become keys (inputs.go), keys become
// numbers of rows (lookup.go), and rows the columns of the model (columns.go), as
// compute/embedding does it. docs/onnx.md says what users see.
package onnx

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// builder adds a model to a graph.
type builder struct {
	*onnx.Graph
	ctx    context.Context
	from   *artifact.Artifact
	job    *job.Job
	plan   *embedding.Plan
	fields []job.Field
	finds  []*lookup
	lists  map[string]bool
	texts  map[string]*vocabulary // by field; nil: inputs are keys
	fixed  map[string]onnx.Value  // by field: see setFixed
	// fresh are keys without a row that get one, by table, ascending.
	fresh map[int][]shard.Key
	// events has the keys of the sequence fields, and real says by sequence which of them are no padding.
	events map[int]onnx.Value
	real   map[string]onnx.Value
	pooled []bool // see model.Histories
}

// newBuilder describes the model of an artifact.
func newBuilder(ctx context.Context, from *artifact.Artifact, j *job.Job, o Options) (*builder, error) {
	net, err := j.Network()
	if err != nil {
		return nil, err
	}
	if err := model.SetCompute(net, j.Spec.Model.Name, j.Spec.Train.Compute); err != nil {
		return nil, err
	}
	b := &builder{Graph: &onnx.Graph{}, ctx: ctx, from: from, job: j, fields: j.Spec.Data.ResolvedFields(), lists: map[string]bool{}, fresh: map[int][]shard.Key{}}
	if b.plan, err = j.Embedding(); err != nil {
		return nil, err
	}
	if err := b.setLists(o.Lists); err != nil {
		return nil, err
	}
	if err := b.setFixed(); err != nil {
		return nil, err
	}
	if o.Values != nil {
		texts, err := readValues(ctx, *o.Values, b.lists)
		if err != nil {
			return nil, err
		}
		if err := b.setTexts(texts); err != nil {
			return nil, err
		}
	}
	if err := b.setNumbers(); err != nil {
		return nil, err
	}
	if b.finds, err = b.newLookups(); err != nil {
		return nil, err
	}
	inputs, err := b.networkInputs(net)
	if err != nil {
		return nil, err
	}
	b.outputs(net.Graph(b.Graph, b.tensors(0, len(net.Params())), inputs))
	if err := b.Check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	return b, nil
}

// networkInputs adds all inputs, and returns what the network's Graph takes.
func (b *builder) networkInputs(net model.Model) ([]onnx.Value, error) {
	histories, pooled := model.Histories(net)
	b.events, b.real, b.pooled = map[int]onnx.Value{}, map[string]onnx.Value{}, pooled
	read := b.inputs()
	singles := read[0]
	bags, err := b.statistics(read)
	if err != nil {
		return nil, err
	}
	inputs := b.selected(b.columns(bags))[:len(b.plan.Columns)]
	var masks []onnx.Value
	for _, h := range histories {
		events, mask, err := b.history(h, singles)
		if err != nil {
			return nil, err
		}
		inputs, masks = append(inputs, events), append(masks, mask)
	}
	if len(b.job.Spec.Data.Dense) > 0 {
		inputs = append(inputs, b.denseInputs())
	}
	return append(inputs, masks...), nil
}

// tensors adds dense tensors of the model, from number lo to hi.
func (b *builder) tensors(lo, hi int) []onnx.Value {
	var all []onnx.Value
	for i, t := range b.from.Manifest.Tensors[lo:hi] {
		all = append(all, b.Constant(t.Name, onnx.Float32, t.Shape, func(w io.Writer) error {
			_, err := w.Write(onnx.Bytes(b.from.Dense(lo + i)))
			return err
		}))
	}
	return all
}

// outputs adds the predictions.
func (b *builder) outputs(logits onnx.Value) {
	s := &b.job.Spec
	head := b.job.Head().ForLabel(s.Calibration.Slope, s.Calibration.Offset, float32(s.Data.NegativeRate))
	for k, v := range head.Graph(b.Graph, logits) {
		if head.Retrieval != nil && k > 0 {
			b.Output(head.Retrieval.Name+[]string{".user", ".item"}[k-1], v, onnx.Float32, "n", strconv.Itoa(head.Logits/2))
		} else if o := head.Outputs[k]; o.Size == 1 {
			b.Output(o.Name, b.Reshape(v, -1), onnx.Float32, "n")
		} else {
			b.Output(o.Name, v, onnx.Float32, "n", strconv.Itoa(o.Size))
		}
	}
}
