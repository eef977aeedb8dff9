package model

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// TestUnusedDimensionsAreLeftOut: logits and gradients are those of the whole network, in training and in scoring
// with shared fields.
func TestUnusedDimensionsAreLeftOut(t *testing.T) {
	const fields, dim, n, shared = 4, 8, 11, 2
	rng := rand.New(rand.NewPCG(1, 1))
	draw := func(n int) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = rng.Float32() - 0.5
		}
		return v
	}
	build := func() Model {
		return newBatch(t, Spec{Name: "dnn", EmbeddingDim: dim, Hidden: []int{19, 5}}, fields, 0).model
	}
	var p [][]float32
	for _, of := range build().Params() {
		p = append(p, draw(of.Size()))
	}
	for range 20 {
		used := make([]bool, fields*dim)
		for _, i := range rng.Perm(len(used))[:1+rng.IntN(len(used)/2)] {
			used[i] = true
		}
		mask := func(v []float32) []float32 {
			for i := range v {
				if !used[i%len(used)] {
					v[i] = 0
				}
			}
			return v
		}
		x, dLogits := mask(draw(n*len(used))), draw(n)
		for i := range n {
			copy(x[i*len(used):], x[:shared*dim])
		}
		// run returns the gradient of x, the logits in training and in scoring, and the gradients of p.
		run := func(used []bool) [][]float32 {
			m, dx, dp := build(), draw(len(x)), [][]float32{}
			for _, v := range p {
				dp = append(dp, draw(len(v)))
			}
			OnlyDimensions(m, used)
			trained := slices.Clone(m.Forward(p, Input{N: n, Columns: [][]float32{x}, Train: true, Share: 1}))
			m.Backward(p, dLogits, dp, [][]float32{dx})
			OnlyScores(m, p, Weights{})
			return append([][]float32{dx, trained, m.Forward(p, Input{N: n, Columns: [][]float32{x}, Shared: shared})}, dp...)
		}
		want := run(nil)
		mask(want[0])
		if got := run(used); !reflect.DeepEqual(got, want) {
			t.Fatalf("with the dimensions %v:\n%v\nwant\n%v", used, got, want)
		}
	}
}
