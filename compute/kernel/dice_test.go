package kernel

import (
	"slices"
	"testing"
)

// The reference takes one step after the other through whole matrices, with the kernels of batch normalization.
func TestDiceHasTheBitsOfSeparateSteps(t *testing.T) {
	onEveryPath(t, func(t *testing.T, draw func(int) []float32) {
		for _, m := range []int{1, 7, 8, 19, 32} {
			for _, n := range []int{1, 2, 9} {
				c := Dice{draw(m), draw(m), draw(m), draw(m), draw(m), draw(m), draw(m), draw(m), draw(m), draw(m), draw(m), draw(m)}
				dScores, s, open := draw(n), draw(n*m), draw(n*m)
				dWeight, dAlpha, dGamma, dBeta := slices.Clone(c.DWeight), slices.Clone(c.DAlpha), slices.Clone(c.DGamma), slices.Clone(c.DBeta)
				direct, gradient := make([]float32, n*m), make([]float32, n*m)
				for at := range s {
					i, j := at/m, at%m
					factor := float32(open[at]*c.Rest[j]) + c.Alpha[j]
					dy := float32(dScores[i] * c.Weight[j])
					dWeight[j] = FMA(dScores[i], float32(s[at]*factor), dWeight[j])
					direct[at] = dy * factor
					gradient[at] = float32(dy*s[at]) - float32(float32(dy*s[at])*open[at])
				}
				norm := Norm{Mean: c.Mean, Inverse: c.Inverse}
				SumRows(dAlpha, gradient)
				Mul(gradient, gradient, open)
				norm.GradSums(dGamma, dBeta, gradient, s)
				norm.InputGrad(gradient, gradient, s, c.Slope, c.Shift, c.Scale)
				Add(gradient, direct)

				ds := draw(n * m)
				c.AddSums(dScores, s, open)
				c.InputGrad(ds, dScores, s, open)
				got, want := slices.Concat(c.DWeight, c.DAlpha, c.DGamma, c.DBeta, ds), slices.Concat(dWeight, dAlpha, dGamma, dBeta, gradient)
				if !equalInBits(got, want) {
					t.Fatalf("%d rows of %d: %v, want %v", n, m, got, want)
				}
			}
		}
	})
}
