package eval

import (
	"bytes"
	"math"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestAWeightCountsLikeRepeatedSamples(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for _, grouped := range []int{0, 1} {
		var weighted, repeated Accumulator
		for range 500 {
			score, label, times, group := float32(r.IntN(20))/20, float32(r.IntN(2)), r.IntN(4), []uint64{r.Uint64N(30)}[:grouped]
			weighted.AddWeighted(score, label, float32(times)/1024, group)
			for range times {
				repeated.Add([]float32{score}, []float32{label}, group)
			}
		}
		sent, err := Parse(weighted.Append(nil))
		if err != nil || !bytes.Equal(sent.Append(nil), weighted.Append(nil)) {
			t.Fatalf("the block changes on its way: %v", err)
		}
		metrics := func(a *Accumulator) []float64 {
			c := &Collector{Memory: 1, Create: func() (Scratch, error) { return os.CreateTemp(t.TempDir(), "") }}
			c.Add(0, a)
			r, err := c.Result()
			if err != nil {
				t.Fatal(err)
			}
			return []float64{r.AUC, r.GAUC, r.LogLoss, r.BaseLoss, r.MeanLabel, r.MeanScore}
		}
		if diff := cmp.Diff(metrics(&repeated), metrics(sent), cmpopts.EquateApprox(1e-12, 0)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestEffectiveSamplesGiveTheSamplingError(t *testing.T) {
	const rate, draws = 0.05, 400
	r, squares := rand.New(rand.NewPCG(1, 0)), 0.0
	for range draws {
		var m Means
		for range 5000 {
			if r.Float64() < rate {
				m.Add(rate, 1, 0.001)
			} else if r.IntN(20) == 0 {
				m.Add(rate, 0, 0.02)
			}
		}
		squares += math.Pow(m.Bin().MeanLabel-rate, 2) / (rate * (1 - rate) / m.Effective())
	}
	if ratio := squares / draws; ratio < 0.8 || ratio > 1.25 {
		t.Errorf("the variance is %.2f times the estimate", ratio)
	}
}
