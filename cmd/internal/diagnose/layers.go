package diagnose

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// without says how a network is to be changed so that a layer does nothing.
type without struct {
	layer string
	// set are the values of tensors, by name. Without any the layer cannot be left out.
	set map[string][]float32
}

// hiddenWeight is the first tensor of a layer that may be left out.
var hiddenWeight = regexp.MustCompile(`^(.+\.\d+)\.(weight|up\.weight|u|query)$`)

// removable lists the layers of a model that its tensors tell, and what leaves each out. Attention layers need a
// residual for that.
func removable(tensors []artifact.Tensor, residual bool) (all []without) {
	shapes := map[string][]int{}
	for _, t := range tensors {
		shapes[t.Name] = t.Shape
	}
	for _, t := range tensors {
		found := hiddenWeight.FindStringSubmatch(t.Name)
		if found == nil {
			continue
		}
		w := without{layer: found[1]}
		zero := func(names ...string) {
			w.set = map[string][]float32{}
			for _, name := range names {
				if shape, ok := shapes[w.layer+name]; ok {
					w.set[w.layer+name] = make([]float32, artifact.Tensor{Shape: shape}.Size())
				}
			}
		}
		switch kind := found[2]; {
		case kind == "up.weight": // a residual block adds nothing
			zero(".down.weight", ".down.bias", ".after.weight", ".after.bias")
		case strings.HasPrefix(w.layer, "cross."): // nor does a cross layer
			zero(".weight", ".u", ".bias")
		case kind == "query" && residual: // attention passes on what it gets
			zero(".value")
			if shapes[w.layer+".before.weight"] != nil { // its norm is not on the residual
				zero(".value", ".norm.weight", ".norm.bias")
			}
		case kind == "weight" && strings.HasPrefix(w.layer, "mlp"):
			if last := shapes[next(w.layer)+".weight"] == nil; last {
				continue // it makes the logit
			}
			w.pass(shapes)
		default:
			continue
		}
		all = append(all, w)
	}
	return all
}

// next is the name of the layer behind another.
func next(layer string) string {
	at := strings.LastIndexByte(layer, '.')
	number := 0
	fmt.Sscan(layer[at+1:], &number) // digits, as the expression says
	return fmt.Sprintf("%s.%d", layer[:at], number+1)
}

// pass makes a hidden layer pass on what it gets, which must be as wide and, from another one, never negative.
func (w *without) pass(shapes map[string][]int) {
	shape := shapes[w.layer+".weight"]
	if strings.HasSuffix(w.layer, ".0") || len(shape) != 2 || shape[0] != shape[1] {
		return
	}
	n := shape[0]
	identity := make([]float32, n*n)
	for i := range n {
		identity[i*n+i] = 1
	}
	w.set = map[string][]float32{w.layer + ".weight": identity, w.layer + ".bias": make([]float32, n)}
	if shapes[w.layer+".bn.weight"] != nil {
		w.set[w.layer+".bn.weight"] = slices.Repeat([]float32{1}, n)
		w.set[w.layer+".bn.bias"], w.set[w.layer+".bn.running_mean"] = make([]float32, n), make([]float32, n)
		w.set[w.layer+".bn.running_var"] = slices.Repeat([]float32{1}, n)
	}
}

// layers scores the model without each of its layers.
func (m *Model) layers(ctx context.Context, records *probe.Records, before *probe.Score) (all []LayerUse, err error) {
	if len(m.Job.Spec.Model.Blocks) > 0 {
		return nil, nil // the names of its tensors do not say what they are
	}
	residual := m.Job.Spec.Model.Residual
	for _, w := range removable(m.Artifact.Manifest.Tensors, residual == nil || *residual) {
		use := LayerUse{Name: w.layer}
		if w.set != nil {
			dense := slices.Clone(m.Dense)
			for i, t := range m.Artifact.Manifest.Tensors {
				if v, ok := w.set[t.Name]; ok {
					dense[i] = v
				}
			}
			left, err := probe.ScoreOf(ctx, m.Job, m.Rows, dense, records.Pieces)
			if err != nil {
				return nil, err
			}
			change := changeOf(left, before)
			use.Skipped = &change
		}
		all = append(all, use)
	}
	return all, nil
}
