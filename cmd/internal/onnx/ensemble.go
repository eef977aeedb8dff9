package onnx

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained"
)

// graphOf describes a single model, or the mean of an ensemble's members. All members have trained on the same values.
func graphOf(ctx context.Context, models *trained.Models, o Options) (*onnx.Graph, error) {
	mean := &onnx.Graph{}
	var sums []onnx.Value
	var outputs []onnx.Port
	for i, m := range models.Members {
		b, err := newBuilder(ctx, m.Artifact, m.Job, o)
		if err == nil && i == 0 {
			err = b.checkReach(o.Values)
		}
		switch {
		case err != nil:
			return nil, err
		case len(models.Members) == 1:
			return b.Graph, nil
		case i == 0:
			mean.Inputs = b.Inputs
			sums, outputs = include(mean, b.Graph, artifact.MemberDir(i)), b.Outputs
		case reflect.DeepEqual(b.Inputs, mean.Inputs):
			for k, v := range include(mean, b.Graph, artifact.MemberDir(i)) {
				sums[k] = mean.Do("Add", sums[k], v)
			}
		default:
			return nil, fmt.Errorf("%w: %s has other inputs than the first member: export the members one by one", ErrOptions, artifact.MemberDir(i))
		}
	}
	for k, o := range outputs {
		mean.Output(string(o.Name), mean.Do("Div", sums[k], mean.Scalar(float32(len(models.Members)))), o.Type, o.Dims...)
	}
	if err := mean.Check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	return mean, nil
}

// include moves a member's graph into g, and returns its outputs. All its values but the inputs get a prefix.
func include(g, member *onnx.Graph, prefix string) (outputs []onnx.Value) {
	kept := map[onnx.Value]bool{"": true}
	for _, p := range member.Inputs {
		kept[p.Name] = true
	}
	rename := func(v onnx.Value) onnx.Value {
		if kept[v] {
			return v
		}
		return onnx.Value(prefix) + "/" + v
	}
	for _, t := range member.Tensors {
		t.Name = rename(t.Name)
		g.Tensors = append(g.Tensors, t)
	}
	for _, n := range member.Nodes {
		n.In, n.Out = slices.Clone(n.In), rename(n.Out)
		for i, v := range n.In {
			n.In[i] = rename(v)
		}
		g.Nodes = append(g.Nodes, n)
	}
	for _, o := range member.Outputs {
		outputs = append(outputs, rename(o.Name))
	}
	return outputs
}
