package dataset

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestOnlyManyZerosThatTrainingLackedAreNamed(t *testing.T) {
	t.Parallel()
	var d job.Data
	d.Dense = []job.DenseInput{{Name: "look", Size: 8}, {Name: "refund"}}
	for i := range d.Dense {
		d.Dense[i].Trained.Mean = 0.1
		d.Dense[i].Trained.Deviation = 1
	}
	checks := NumberChecks(d, nil)
	zeros := make([]float32, driftNumbers)
	if checks[0].Zeros(zeros) == "" {
		t.Error("vectors of zeros pass")
	}
	if said := checks[0].Zeros(zeros[1:]) + checks[0].Zeros(append(zeros, 1)) + checks[1].Zeros(zeros); said != "" {
		t.Error(said)
	}
}
