package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto/job"
)

// TestSimulationOfSharedData: the workers divide the first pass, and lanes read their own records. Every schedule begins
// while the job starts, with the death of a worker or of the coordinators somewhere in the rounds of that pass.
func TestSimulationOfSharedData(t *testing.T) {
	tier.CI(t)
	shared := func(c *cluster) {
		c.change = func(j *job.Job) {
			j.Spec.Data = job.Data{Format: job.FormatSynthetic, ShuffleVersion: job.ShuffleByLane, ShuffleWindowRows: 48,
				Synthetic: &job.Synthetic{TrainRows: 240, ValidRows: 40, TestRows: 40, Numeric: 1, Categorical: 2, Vocabulary: 40}}
		}
	}
	known := newTruth()
	o := simulate(t, "shared-", 0, schedule{}, known, shared)
	if known.model = o.status.GetModelHash(); t.Failed() {
		t.Fatalf("undisturbed: %v", o.status)
	}
	for i := range max(1, seriesOf(t)/5) {
		seed := *first + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := scheduleOf(t, seed)
			victims := [][]string{{"worker-0"}, {"worker-1"}, coordinators}[seed%3]
			var deaths []fault
			after := time.Duration(seed*37%400) * time.Millisecond
			for _, node := range victims {
				deaths = append(deaths, fault{kind: "kill", nodes: []string{node}, after: after, lasts: 5 * time.Second})
				after = 0
			}
			s.faults = append(deaths, s.faults...)
			if got := simulate(t, fmt.Sprintf("shared-%d-", seed), seed, s, known, shared).status.GetModelHash(); got != known.model {
				t.Errorf("model hash %q, want %q\n%v", got, known.model, s)
			}
		})
	}
}
