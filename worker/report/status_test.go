package report

import (
	"testing"

	"github.com/fathom-train/fathom/proto"
)

// TestStepsAreThoseOfTheJob: not those of the model that it goes on from.
func TestStepsAreThoseOfTheJob(t *testing.T) {
	for _, c := range []struct {
		status   *proto.JobStatus
		made, of uint64
		fraction float64
	}{
		{&proto.JobStatus{FirstStep: 100, Step: 105, Steps: 120}, 5, 20, 0.25},
		{&proto.JobStatus{FirstStep: 100, Step: 100}, 0, 0, 0}, // how many there will be is not known yet
	} {
		made, of := Steps(c.status)
		if fraction := Fraction(c.status); made != c.made || of != c.of || fraction != c.fraction {
			t.Errorf("%v: %d of %d steps, a share of %v", c.status, made, of, fraction)
		}
	}
}
