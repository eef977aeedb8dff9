package schema

import (
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/compute/linear"
)

func TestFoldsSideBySideHaveTheBitsOfSeparateRegressions(t *testing.T) {
	const values = 300
	for kind := range 4 {
		draw := rand.New(rand.NewPCG(1, 2))
		var codes []int32
		target := linear.Target{Squares: kind%2 == 1}
		m := &additive{forward: kind/2 == 1}
		for range 2500 {
			code := draw.Int32N(1 + draw.Int32N(values))
			codes = append(codes, code)
			target.Labels = append(target.Labels, float32(min(code%3, draw.Int32N(2))))
			target.Weights = append(target.Weights, 2*draw.Float32())
			m.fold = append(m.fold, uint8(draw.IntN(folds+kind/2)))
		}
		o := newOutput(nil, target, 0.1, m)
		var all [values]byFold
		for range 3 {
			o.step(codes, all[:], 1, new(room))
		}
		for k := range uint8(folds) {
			alone := linear.New(target, 0.1, func(i int) bool { return !m.trains(k, m.fold[i]) })
			var weights [values]float32
			for range 3 {
				alone.Step(linear.NewFeatures(values, codes, nil, nil), weights[:], 1)
			}
			for i, want := range alone.Records {
				if o.logits[i][k] != want.Logit || m.fold[i] == k && o.held[i] != (derivatives{want.Residual, want.Curvature}) {
					t.Fatalf("kind %d, fold %d, record %d: %v and %v, want %v", kind, k, i, o.logits[i][k], o.held[i], want)
				}
			}
		}
	}
}
