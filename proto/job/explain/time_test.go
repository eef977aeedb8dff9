package explain

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
)

const sampledJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: job}, spec: {defaults: 2,
data: {format: csv, train: [train.csv], valid: [valid.csv], fields: [{name: a}, {name: b}]}, model: {name: lr}}}`

func TestTheEstimatedTimeOfValidationsHasTheirCeiling(t *testing.T) {
	evaluations := func(sets ...string) float64 {
		j, err := job.Parse("/job.yaml", []byte(sampledJob), sets)
		if err != nil {
			t.Fatal(err)
		}
		seconds, err := times(j.ForRows(1e9), cost.Typical(), job.Size{Records: 1e9}, false)
		if err != nil {
			t.Fatal(err)
		}
		return seconds.evaluations
	}
	// Eight validations and the calibrated one score 8 x 2 + 10 million records instead of 9 x 10.
	if share := evaluations() / evaluations("spec.train.monitor.records=0"); math.Abs(share-26.0/90) > 0.001 {
		t.Errorf("sampled validations take %v of the time", share)
	}
}
