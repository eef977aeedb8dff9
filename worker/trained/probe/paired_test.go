package probe

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestStandardErrorsAreTheSpreadOverSamples(t *testing.T) {
	const samples = 400
	r := rand.New(rand.NewPCG(1, 2))
	var sums, squares, errors [2]float64
	for range samples {
		var exact, noisy, labels []float32
		for range 500 {
			z := r.NormFloat64()
			p := 1 / (1 + math.Exp(-z))
			exact, noisy = append(exact, float32(p)), append(noisy, float32(1/(1+math.Exp(-z-r.NormFloat64()/2))))
			labels = append(labels, float32(math.Floor(p+r.Float64())))
		}
		a, b := NewScore(new(job.Job).Head(), exact, labels), NewScore(new(job.Job).Head(), noisy, labels)
		for i, d := range [][2]float64{{a.AUC - b.AUC, a.AUCError(b)}, {a.LogLoss - b.LogLoss, a.LogLossError(b)}} {
			sums[i], squares[i], errors[i] = sums[i]+d[0]/samples, squares[i]+d[0]*d[0]/samples, errors[i]+d[1]/samples
		}
	}
	for i, name := range []string{"AUC", "log loss"} {
		if spread := math.Sqrt(squares[i] - sums[i]*sums[i]); math.Abs(errors[i]/spread-1) > 0.12 {
			t.Errorf("the differences of the %s spread by %v, and their standard error is %v", name, spread, errors[i])
		}
	}
}
