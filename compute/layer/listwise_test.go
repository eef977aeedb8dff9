package layer

import (
	"math"
	"testing"
)

func TestListwiseGradient(t *testing.T) {
	const stride = 2
	groups := []uint64{1, 1, 1, 2, 2, 3, 1, 1, 1}
	targets := []float32{0, 1, 0, 0, 0, 1, 2, float32(math.NaN()), 0.5}
	logits := values(1, stride*len(groups))
	z := wide(logits)
	loss := func() (sum float64) {
		for _, list := range [][]int{{0, 1, 2}, {3, 4}, {5}, {6, 8}} {
			var total float64
			for _, i := range list {
				total += math.Exp(z[stride*i])
			}
			for _, i := range list {
				sum -= 0.25 * float64(targets[i]) * (z[stride*i] - math.Log(total))
			}
		}
		return sum
	}
	got := make([]float32, len(logits))
	AddListwise(got, logits, stride, targets, groups, 0.25)
	near(t, "the gradient", got, numeric(loss, z))
}
