package model

import (
	"math"
	"slices"
	"testing"
)

// The reference is the same network without centering, whose gradients are centered here in float64.
func TestCenteringTakesMostOfTheMeanGradientOutOfEachBlock(t *testing.T) {
	const fields, n = 3, 2*CenteredSamples + 9
	s := Spec{Name: "deepfm", EmbeddingDim: 4, Hidden: []int{9}, FieldScales: true}
	plain := newBatch(t, s, fields, n)
	s.CenterGradients = true
	centered := newBatch(t, s, fields, n)
	plain.step()
	centered.step()
	same(t, "the gradients of the tensors", centered.gradients, plain.gradients)
	for c, uncentered := range plain.dColumns {
		width := len(uncentered) / n
		for i, got := range centered.dColumns[c] {
			first := i / width / CenteredSamples * CenteredSamples
			var sum float64
			for sample := first; sample < min(n, first+CenteredSamples); sample++ {
				sum += float64(uncentered[sample*width+i%width])
			}
			if want := float64(uncentered[i]) - 0.9*sum/CenteredSamples; math.Abs(float64(got)-want) > 1e-7 {
				t.Fatalf("column %d, sample %d: the gradient is %v, want %v", c, i/width, got, want)
			}
		}
	}
}

func TestScalesActLikeScaledRows(t *testing.T) {
	const fields, n = 3, 5
	s := Spec{Name: "deepfm", EmbeddingDim: 4, Hidden: []int{9}, FMFields: []string{"0", "2"}}
	plain := newBatch(t, s, fields, n)
	s.FieldScales = true
	scaled := newBatch(t, s, fields, n)
	copy(scaled.params[2:], plain.params)
	for c, factors := range scaled.params[:2] {
		for i := range factors {
			factors[i] = 0.5 + float32(i)/4
		}
		for i := range plain.columns[c] {
			plain.columns[c][i] *= factors[i%len(factors)]
		}
	}
	got, _ := scaled.step()
	want, _ := plain.step()
	same(t, "logits", [][]float32{got}, [][]float32{want})
}

// An exported job leaves its unused fields out, and keeps its tensors.
func TestUnusedFieldsHaveNoScales(t *testing.T) {
	const n = 5
	s := Spec{Name: "deepfm", EmbeddingDim: 2, Hidden: []int{9}, FMFields: []string{"0", "3"}, FieldScales: true}
	with := signature(4)
	with.Fields[1].Unused = true
	without := Signature{Fields: slices.Delete(slices.Clone(with.Fields), 1, 2), Tasks: with.Tasks}
	all, used := newBatchOf(t, s, with, n), newBatchOf(t, s, without, n)
	for c, column := range all.model.Columns() {
		used.columns[c] = nil
		for sample := range slices.Chunk(all.columns[c], 4*column.Width) {
			used.columns[c] = slices.Concat(used.columns[c], sample[:column.Width], sample[2*column.Width:])
		}
	}
	got, _ := all.step()
	want, _ := used.step()
	same(t, "logits and gradients", append(all.gradients, got), append(used.gradients, want))
}
