package optim

import (
	"math"
	"math/rand/v2"
	"testing"
)

// The reference is the formula of partial row-wise Adam and LAMB in float64.
func TestRowWiseFollowsTheMeanOfTheSquaredGradients(t *testing.T) {
	for _, name := range []string{Adam, LAMB} {
		for _, n := range []int{1, 5, 16, 100} {
			const rate, epsilon = 0.01, 1e-6
			o, r := mustNew(t, Config{Name: name, RowWise: true, LearningRate: rate, Epsilon: epsilon}), rand.New(rand.NewPCG(1, 2))
			w, slots := normals(r, n), make([]float32, n+1)
			want, first, u, second := make([]float64, n), make([]float64, n), make([]float64, n), 0.0
			for i, x := range w {
				want[i] = float64(x)
			}
			for step := 1.0; step <= 20; step++ {
				g := normals(r, n)
				weight2, direction2 := o.(Layerwise).Norms(w, slots, g, At(uint64(step)))
				o.Update(w, slots, g, At(uint64(step)))
				second *= 0.999
				for i, x := range g {
					first[i], second = 0.9*first[i]+0.1*float64(x), second+0.001*float64(x*x)/float64(n)
				}
				var norms [2]float64
				for i := range u {
					u[i] = first[i] / (1 - math.Pow(0.9, step)) / (math.Sqrt(second/(1-math.Pow(0.999, step))) + epsilon)
					norms[0], norms[1] = norms[0]+want[i]*want[i], norms[1]+u[i]*u[i]
				}
				if math.Abs(float64(weight2/direction2)*norms[1]/norms[0]-1) > 1e-3 {
					t.Fatalf("%s of %d weights: squared norms %v and %v, want %v", name, n, weight2, direction2, norms)
				}
				trust := map[string]float64{Adam: 1, LAMB: math.Sqrt(norms[0] / norms[1])}[name]
				for i := range want {
					if want[i] -= rate * trust * u[i]; math.Abs(want[i]-float64(w[i])) > 1e-4 {
						t.Fatalf("%s of %d weights, step %v: weight %d is %v, want %v", name, n, step, i, w[i], want[i])
					}
				}
			}
		}
	}
}
