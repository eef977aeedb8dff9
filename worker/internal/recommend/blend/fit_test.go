package blend

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestFitFindsTheWeightsThatChose(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	want := Weights{Cosine: 2, Recent: -1, ownLast: 0.5, trend: 1}
	examples := make([]Example, 3000)
	for n := range examples {
		e, best := &examples[n], math.Inf(-1)
		e.Candidates, e.Weight = make([]Candidate, 8), float64(1+n%3)/2
		for k := range e.Candidates {
			for i, common := 0, r.NormFloat64(); i < inputs; i++ {
				e.Candidates[k].Inputs[i] = float32(common + r.NormFloat64())
			}
			if s := float64(e.Candidates[k].score(&want)) - math.Log(r.ExpFloat64()); s > best {
				e.Right, best = k, s
			}
		}
	}
	prior := WeightsOf(&job.Events{})[0]
	f := fitting{prior: prior, least: leastOf(0, Weights{}), trusted: 1}
	for i, got := range f.fit(examples, prior) {
		if math.Abs(float64(got-want[i])) > 0.15 || got < f.least[i] {
			t.Errorf("weight %d is %v, want %v", i, got, want[i])
		}
	}
	if got := f.fit(nil, prior); got != prior {
		t.Errorf("without examples, the weights move to %v", got)
	}
}

func TestOnlyFirstTimeChoicesFollowTheGuests(t *testing.T) {
	firstTime := Example{Candidates: []Candidate{{}}}
	habit := Example{Candidates: []Candidate{{}, {Inputs: Weights{seen: 1}}}, Right: 1}
	if got := followed(Weights{Recent: 2}, []Example{habit, firstTime, habit, habit}); got != (Weights{Recent: 0.5}) {
		t.Errorf("with one first-time choice of four, the bound is %v", got)
	}
}
