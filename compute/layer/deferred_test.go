package layer

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
)

// The first layer leaves out half of its inputs, as it does for fields without rows.
func TestANarrowedLayerSumsOverAllPiecesAndParts(t *testing.T) {
	const in, n, cut = 8, 50, 20
	used := []bool{true, true, false, false, true, true, false, false}
	numbers := func(stream uint64, count int) []float32 {
		v := make([]float32, count)
		random.Init{Kind: "normal", Scale: 1}.Fill(v, stream)
		return v
	}
	x, dy := numbers(1, n*in), numbers(2, n)
	for i := range x {
		if !used[i%in] {
			x[i] = 0
		}
	}
	build := func() *MLP {
		m := NewMLP(in, []int{70}, 1, 0.3, false)
		m.OnlyInputs(used)
		return m
	}
	tensors := func() (all [][]float32) {
		for i, p := range build().Params("mlp") {
			all = append(all, numbers(uint64(3+i), p.Size()))
		}
		return all
	}
	p := tensors()
	pass := func(m *MLP, dp [][]float32, lo, hi int) {
		m.Forward(p, make([]float32, hi-lo), x[lo*in:hi*in], hi-lo, true, 9)
		m.Backward(p, dp, make([]float32, (hi-lo)*in), dy[lo:hi], 1)
	}
	whole := tensors()
	pass(build(), whole, 0, n)

	pieces, m := tensors(), build()
	pass(m, pieces, 0, cut)
	m.Continue()
	pass(m, pieces, cut, n)
	if !slices.Equal(slices.Concat(pieces...), slices.Concat(whole...)) {
		t.Error("two pieces give other gradients than the whole lane")
	}

	parts, deferred := tensors(), []*Deferred{{}, {}}
	for i, samples := range [][2]int{{0, cut}, {cut, n}} {
		m := build()
		m.Defer(deferred[i])
		deferred[i].Begin(samples[0])
		pass(m, parts, samples[0], samples[1])
	}
	for _, task := range slices.Backward(DeferredSums(nil, deferred, 4)) {
		task()
	}
	if !slices.Equal(slices.Concat(parts...), slices.Concat(whole...)) {
		t.Error("two parts give other gradients than the whole lane")
	}
}
