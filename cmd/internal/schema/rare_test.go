package schema

import (
	"math/rand/v2"
	"testing"
)

func TestRareValuesCovaryOnlyIfTheyCarrySignal(t *testing.T) {
	for _, effect := range []float64{0, 0.2} {
		r := rand.New(rand.NewPCG(1, 2))
		values := coded{values: 10_000}
		labels := new(target)
		for range 30_000 {
			id := r.Int32N(int32(values.values))
			values.codes = append(values.codes, id)
			labels.y = append(labels.y, float32(int(r.Float64()+0.2+effect*float64(id%2))))
		}
		if c := covariances(values, values.sizes(), labels)[1]; c.exceeds(signalSigmas) != (effect > 0) || c.pairs < rarePairs {
			t.Errorf("with an effect of %v, values of three or four records have %+v", effect, c)
		}
	}
}
