package model

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
)

func TestHistoriesAgainstPyTorch(t *testing.T) {
	sig := Signature{Fields: []Port{{Name: "item", Item: true}, {Name: "query"}, {Name: "seen", Sequence: "h"}}, Tasks: []Port{{Name: "next", Size: 1, Item: true}}}
	for _, c := range readCases[struct {
		Block     Block
		Vectors   []float64
		Loss      float64
		Values    map[string][]float32
		Gradients map[string][]float64
	}](t, "histories.json") {
		t.Run(c.Block.Type, func(t *testing.T) {
			b := newBatchOf(t, Spec{Name: Custom, EmbeddingDim: 4, Blocks: []Block{{Name: "events", Type: "history", Last: 4},
				{Name: "item", Type: "embedding", Fields: []string{"item"}}, {Name: "query", Type: "embedding", Fields: []string{"query"}}, c.Block,
				{Name: "user", Type: "linear", Inputs: []string{"h", "query"}, Outputs: 4}, {Name: "towers", Type: "towers", Inputs: []string{"user", "item"}}}}, sig, 6)
			got := map[string][]float32{"input0": b.dColumns[0], "input1": b.dColumns[1]}
			for i, p := range b.model.Params() {
				if p.Kind == Weight {
					b.params[i], got[p.Name] = c.Values[p.Name], b.gradients[i]
				}
			}
			b.columns = [][]float32{c.Values["input0"], c.Values["input1"]}
			vectors, gradient := b.model.Forward(b.params, b.input(0, 6, true)), make([]float32, 6*8)
			near(t, "vectors", vectors, c.Vectors)
			loss := new(InBatch).Loss(gradient, vectors, []uint64{5, 2, 5, 9, 1, 2}, nil, func(id uint64) float64 { return float64(id) / 100 }, 0.5, 1.0/6)
			near(t, "loss", []float32{float32(loss / 6)}, []float64{c.Loss})
			b.model.Backward(b.params, gradient, b.gradients, b.dColumns)
			for name, want := range c.Gradients {
				near(t, "gradient of "+name, got[name], want)
			}
		})
	}
}

// The candidates of a request have the scores that each has alone, for every length of their history.
func TestSharedHistoryChangesNoScore(t *testing.T) {
	for _, encoder := range HistoryEncoders() {
		b := newBatchOf(t, Spec{Name: "dnn", Hidden: []int{5}, History: encoder}, rich(), 5)
		empty := b.input(2, 3, true) // a lane without any events
		b.model.Forward(b.params, empty)
		b.model.Backward(b.params, []float32{1}, b.gradients, b.dColumns)
		if sum := kernel.SumSquares(slices.Concat(b.gradients...)); !(sum > 0) {
			t.Errorf("%s: the squared gradients of an empty history add up to %v", encoder, sum)
		}
		OnlyScores(b.model, b.params, Weights{})
		for user := range 5 {
			scores := func(lo, hi int) []float32 {
				x, own := b.input(lo, hi, false), b.input(user, user+1, false)
				x.Columns, x.Events = append(x.Columns[:1], own.Columns[1:]...), own.Events
				return slices.Clone(b.model.Forward(b.params, x))
			}
			same(t, encoder, [][]float32{scores(0, 3)}, [][]float32{slices.Concat(scores(0, 1), scores(1, 2), scores(2, 3))})
		}
	}
}
