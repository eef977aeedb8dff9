package distill

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
)

const (
	// A cut is followed by two passes over the training records, within these numbers of steps.
	stepsMin, stepsMax = 24, 128
	// learningRate is Adam's, relative to the size of the weights and to the root of the distance from the teacher.
	learningRate = 0.2
	// closeEnough is the distance below which a model is not trained.
	closeEnough = 1e-4
)

// parameter is a tensor or a map while it is trained. rates has a factor for each weight.
type parameter struct{ weights, gradient, rates, slots []float32 }

// distance is the divergence on a few held-out records, as a share of the loss.
func (t *Teacher) distance(n *Net) float64 {
	_, divergence := t.examine(n, t.exams[:min(12, len(t.exams))])
	return divergence / t.unit
}

// tune trains a model on the teacher's outputs, unless that does not bring it closer. The seed draws the lessons.
func (t *Teacher) tune(ctx context.Context, n *Net, seed uint64) error {
	distance, before := t.distance(n), n.Shape
	if !(distance > closeEnough) {
		return nil
	}
	n.Dense, n.Maps = cloned(n.Dense), cloned(n.Maps)
	err := t.train(ctx, n, float32(learningRate*math.Sqrt(min(distance, 0.03))), seed)
	if !(t.distance(n) < distance) {
		n.Shape = before
	}
	return err
}

func (t *Teacher) train(ctx context.Context, n *Net, rate float32, seed uint64) error {
	adam, err := optim.New(optim.Config{Name: optim.Adam, LearningRate: rate}.WithDefaults())
	if err != nil {
		return err
	}
	n.dDense = cloned(n.Dense)
	dMaps, all := cloned(n.Maps), []parameter{}
	for i, p := range n.network.Params() {
		if w := n.Dense[i]; p.Kind == model.Weight {
			all = append(all, parameter{w, n.dDense[i], slices.Repeat([]float32{max(rms(w), 0.02)}, len(w)), make([]float32, adam.Slots(len(w)))})
		}
	}
	for i, m := range n.Maps {
		if len(m) > 0 {
			all = append(all, parameter{m, dMaps[i], t.mapRates(n, i), make([]float32, adam.Slots(len(m)))})
		}
	}
	var change []float32
	for step := 0; step < t.steps && ctx.Err() == nil; step++ {
		b := t.lessons[random.Permute(seed, uint64(len(t.lessons)), uint64(step%len(t.lessons)))]
		_, gradient := t.divergence(b, n.forward(b))
		n.backward(b, gradient)
		n.mapGradients(b, dMaps)
		// The rate rises for an eighth of the steps, and then falls to 0.
		at := optim.Step{T: uint64(step + 1), Rate: float32(min(7*(step+1), t.steps-step)) / float32(t.steps)}
		for _, p := range all {
			change = resized(change, len(p.weights))
			clear(change)
			adam.Update(change, p.slots, p.gradient, at)
			kernel.Mul(change, change, p.rates)
			kernel.Add(p.weights, change)
		}
	}
	return ctx.Err()
}

// mapGradients continues a backward pass to the maps.
func (n *Net) mapGradients(b *batch, dMaps [][]float32) {
	for i := range n.tables {
		n.tables[i].Grads = resized(n.tables[i].Grads, len(n.tables[i].Values))
		clear(n.tables[i].Grads)
	}
	n.Plan.Scatter(n.tables, b.seen, n.dColumns)
	for i, rows := range n.tables {
		to := n.Plan.Tables[i].Width
		if clear(dMaps[i]); len(dMaps[i]) > 0 && len(rows.Grads) > 0 {
			from := len(dMaps[i]) / to
			gemm.Gemm(true, false, from, to, len(rows.Grads)/to, b.tables[n.Sources[i]].Values, from, rows.Grads, to, dMaps[i], to, false)
		}
	}
}

// mapRates makes up for the different sizes of first-order weights and embeddings, which a map mixes.
func (t *Teacher) mapRates(n *Net, table int) (rates []float32) {
	source, at := &t.Plan.Tables[n.Sources[table]], 0
	sizes := make([]float32, len(source.Columns))
	for c, of := range source.Columns {
		var column []float32
		for row := range slices.Chunk(t.lessons[0].tables[n.Sources[table]].Values, source.Width) {
			column = append(column, row[at:at+of.Width]...)
		}
		sizes[c], at = max(rms(column), 1e-3), at+of.Width
	}
	for c, from := range source.Columns {
		for range from.Width {
			for k, to := range n.Plan.Tables[table].Columns {
				rates = append(rates, slices.Repeat([]float32{sizes[k] / sizes[c] / sqrt(float32(source.Width))}, to.Width)...)
			}
		}
	}
	return rates
}

func rms(x []float32) float32 { return sqrt(kernel.SumSquares(x) / float32(max(1, len(x)))) }

func sqrt(x float32) float32 { return float32(math.Sqrt(float64(x))) }
