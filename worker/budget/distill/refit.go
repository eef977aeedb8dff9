package distill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// A layer that loses inputs is fitted again by least squares, so that the others and its bias give about the same outputs.
// That makes up at once for constant inputs, for copies of a column, and for most hidden units.

const (
	// refitBatches is how many lessons the inputs are measured on. refitInputsMax bounds the layers, which cost their inputs cubed.
	refitBatches, refitInputsMax = 24, 2500
	// ridge draws the result toward the old weights, relative to an input's variance.
	ridge = 2e-3
)

// inputs has the means and the covariances of what a layer reads.
type inputs struct{ mean, covariance []float32 }

// layerInputs measures those of some layers, by the names of their weights.
func (t *Teacher) layerInputs(n *Net, widths map[string]int) map[string]*inputs {
	if len(widths) == 0 {
		return nil
	}
	batches := make([]*batch, min(refitBatches, len(t.lessons)))
	for i := range batches {
		batches[i] = t.lessons[i*len(t.lessons)/len(batches)]
	}
	read := each(n, batches, func(own *Net, b *batch) map[string][]float32 {
		own.forward(b)
		byName := map[string][]float32{}
		for layer, x := range model.LayerInputs(own.network) {
			if name := layer + ".weight"; widths[name] > 0 {
				byName[name] = slices.Clone(x)
			}
		}
		return byName
	})
	all := map[string]*inputs{}
	for name, width := range widths {
		var parts [][]float32
		for _, byName := range read {
			parts = append(parts, byName[name])
		}
		if x := slices.Concat(parts...); len(x) > 0 {
			all[name] = inputsOf(x, width)
		}
	}
	return all
}

// inputsOf measures rows of w numbers, which it overwrites.
func inputsOf(x []float32, w int) *inputs {
	in := &inputs{make([]float32, w), make([]float32, w*w)}
	rows := len(x) / w
	kernel.SumRows(in.mean, x)
	kernel.Scale(1/float32(rows), in.mean)
	for row := range slices.Chunk(x, w) {
		kernel.Axpy(-1, in.mean, row)
	}
	gemm.Gemm(true, false, w, w, rows, x, w, x, w, in.covariance, w, false)
	kernel.Scale(1/float32(rows), in.covariance)
	for i, mean := range in.mean {
		in.covariance[i*w+i] += float32(ridge*in.covariance[i*w+i]) + float32(1e-6*mean*mean) + 1e-12
	}
	return in
}

// equations returns the normal equations for the outputs of weights w, given some of the inputs. There is a row for each.
func (in *inputs) equations(w []float32, given []int) [][]float32 {
	width := len(in.mean)
	rows := make([][]float32, len(given))
	sideBySide(len(given), func(i int) {
		covariances := in.covariance[given[i]*width:][:width]
		row := make([]float32, 0, len(given)+len(w)/width)
		for _, k := range given {
			row = append(row, covariances[k])
		}
		for unit := range slices.Chunk(w, width) {
			row = append(row, kernel.Dot(covariances, unit))
		}
		rows[i] = row
	})
	return rows
}

// eliminate is a step of Gauss-Jordan elimination, in the columns from one on.
func eliminate(rows [][]float32, pivot, from int) {
	kernel.Scale(1/rows[pivot][pivot], rows[pivot][from:])
	for i, row := range rows {
		if i != pivot {
			kernel.Axpy(-row[pivot], rows[pivot][from:], row[from:])
		}
	}
}

// choose returns the n candidates among the inputs that explain most of the outputs, by forward selection.
func (in *inputs) choose(w []float32, candidates []int, n int) (chosen []int) {
	rows := in.equations(w, candidates)
	for range n {
		best, most := -1, float32(0)
		for i, row := range rows {
			if gain := kernel.SumSquares(row[len(rows):]) / row[i]; !slices.Contains(chosen, i) && (best < 0 || gain > most) {
				best, most = i, gain
			}
		}
		eliminate(rows, best, 0)
		chosen = append(chosen, best)
	}
	return chosen
}

// refit changes the weights and the bias of a layer so that it needs only the kept inputs.
func (in *inputs) refit(w, bias []float32, kept []int) {
	rows := in.equations(w, kept)
	for i := range rows {
		eliminate(rows, i, i)
	}
	for o := range bias {
		unit := w[o*len(in.mean):][:len(in.mean)]
		bias[o] += kernel.Dot(unit, in.mean)
		clear(unit)
		for i, at := range kept {
			unit[at] = rows[i][len(rows)+o]
		}
		bias[o] -= kernel.Dot(unit, in.mean)
	}
}

// inherit gives a model the dense tensors of a larger one.
func (t *Teacher) inherit(n, from *Net) {
	params, old, now := from.network.Params(), model.NestedAxes(from.network), model.NestedAxes(n.network)
	widths := map[string]int{}
	for _, p := range params {
		if len(p.Shape) == 2 && p.Shape[1] > len(now.Of(p.Name, 1)) && p.Shape[1] <= refitInputsMax {
			widths[p.Name] = p.Shape[1]
		}
	}
	measured, units := t.layerInputs(from, widths), map[string]string{}
	for i, p := range params {
		if in := measured[p.Name]; in != nil {
			readers := slices.Clone(from.Dense[i]) // the towers of all tasks read a shared bottom
			for k, other := range params {
				if k != i && measured[other.Name] != nil && slices.Equal(old.Of(other.Name, 1), old.Of(p.Name, 1)) {
					readers = append(readers, from.Dense[k]...)
				}
			}
			in.chooseUnits(units, readers, old.Of(p.Name, 1), now.Of(p.Name, 1))
		}
	}
	now.Rename(units)
	n.Dense = cloned(from.Dense)
	moves := now.Moves(old)
	for i, p := range params {
		if in := measured[p.Name]; in != nil {
			in.refit(n.Dense[i], n.Dense[i+1], moves[p.Name].From(1))
		}
		if m, moved := moves[p.Name]; moved {
			n.Dense[i] = m.Apply(n.Dense[i])
		}
	}
}

// chooseUnits notes, for each hidden unit among a layer's new inputs, which of the old ones it continues.
func (in *inputs) chooseUnits(units map[string]string, w []float32, old, now []string) {
	places := func(names []string, layer string) (all []int) {
		for i, name := range names {
			if name == fmt.Sprint(layer, "/", len(all)) {
				all = append(all, i)
			}
		}
		return all
	}
	for _, name := range now {
		if layer, first := strings.CutSuffix(name, "/0"); first && strings.HasPrefix(name, "units ") && units[name] == "" {
			for i, unit := range in.choose(w, places(old, layer), len(places(now, layer))) {
				units[fmt.Sprint(layer, "/", i)] = fmt.Sprint(layer, "/", unit)
			}
		}
	}
}

// level moves the last bias of a model with one logit, so that its mean is the teacher's. Removed first-order weights have shifted it.
func (t *Teacher) level(n *Net) { t.levelOn(n, t.lessons[:min(4, len(t.lessons))]) }

func (t *Teacher) levelOn(n *Net, batches []*batch) {
	last := len(n.Dense) - 1
	if t.head.Logits != 1 || last < 0 || len(n.Dense[last]) != 1 || !strings.HasSuffix(n.network.Params()[last].Name, "bias") {
		return
	}
	var shift, records float32
	for i, sum := range each(n, batches, func(own *Net, b *batch) float32 { return kernel.Sum(own.forward(b)) }) {
		shift, records = shift+kernel.Sum(batches[i].logits)-sum, records+float32(batches[i].N)
	}
	n.Dense[last][0] += shift / records
}
