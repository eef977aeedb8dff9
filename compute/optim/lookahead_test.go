package optim

import (
	"math"
	"slices"
	"testing"
)

// The reference is the formula in float64. The lengths take the scalar, the row and the tensor path.
func TestLookAheadExtrapolatesTheMomentum(t *testing.T) {
	t.Parallel()
	const k, rate, decay, beta1, beta2 = 2, 0.01, 0.1, 0.9, 0.999
	for _, rowWise := range []bool{false, true} {
		for _, n := range []int{1, 10, 100} {
			o, err := New(Config{Name: Adam, LearningRate: rate, WeightDecay: decay, LookAhead: k, RowWise: rowWise})
			if err != nil {
				t.Fatal(err)
			}
			got, slots := slices.Repeat([]float32{1}, n), make([]float32, o.Slots(n))
			w, m, v, mass := 1.0, 0.0, 0.0, 0.0
			for step := 1.0; step <= 50; step++ {
				count, ahead := uint32(step)%3, float64(k)
				if count == 1 {
					ahead = 0
				}
				o.Update(got, slots, slices.Repeat([]float32{float32(math.Sin(step))}, n), Step{T: uint64(step), Rate: 1, Count: count})
				g, was, weighed := math.Sin(step)+decay*w, m, mass
				m, v, mass = beta1*m+(1-beta1)*g, beta2*v+(1-beta2)*g*g, beta1*mass+1-beta1
				w -= rate * (m + ahead*(m-was)) / (mass + ahead*(mass-weighed)) / math.Sqrt(v/(1-math.Pow(beta2, step)))
				if math.Abs(float64(got[n-1])-w) > 1e-5 {
					t.Fatalf("row_wise %v, %d weights, step %v: %v, want %v", rowWise, n, step, got[n-1], w)
				}
			}
		}
	}
}

func TestLookAheadCalmsStaleGradients(t *testing.T) {
	t.Parallel()
	swing := func(depth int, ahead float32) (largest float32) {
		o, err := New(Config{Name: Adam, LearningRate: 0.1, LookAhead: ahead})
		if err != nil {
			t.Fatal(err)
		}
		w, slots, past := []float32{1}, make([]float32, 2), slices.Repeat([]float32{1}, 1+depth)
		for step := range 1000 {
			o.Update(w, slots, past[step:step+1], Step{T: uint64(step + 1), Rate: 1}) // the gradient of w*w/2
			past = append(past, w[0])
		}
		return slices.Max(past[500:])
	}
	for depth := 1; depth <= 2; depth++ {
		if with, without := swing(depth, float32(depth+1)), swing(depth, 0); with > without/2 {
			t.Errorf("depth %d: the weight swings by %v, and by %v without looking ahead", depth, with, without)
		}
	}
}
