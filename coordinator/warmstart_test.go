package coordinator

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// TestAJobGoesOnFromTheModelOfAnother: it trains all of its own epochs behind the steps of the model
// before, which it names by its hash; what it does not take over is told.
func TestAJobGoesOnFromTheModelOfAnother(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		first := await(t, ctl, submit(t, ctl, spec(t, "monday", into(dir, func(j *job.Job) { j.Spec.Checkpoint.AtEnd = true }))), inPhase(proto.Phase_PHASE_DONE))
		if got := steps(manifests(t, dir)); len(got) != 1 || got[0] != 20 {
			t.Fatalf("checkpoints of steps %v, want the last one", got)
		}
		from := first.GetCheckpoints()[0]
		name := submit(t, ctl, spec(t, "tuesday", func(j *job.Job) {
			j.Spec.From = &job.From{Model: from.GetLocation()}
			j.Spec.Data.Synthetic.Seed = 2
			j.Spec.Model.Name, j.Spec.Model.EmbeddingDim = "fm", 4
		}))
		second := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		if second.GetStep() != 40 || second.GetSteps() != 40 || second.GetEpochs() != 2 || len(second.GetScores()) != len(first.GetScores()) {
			t.Errorf("ended as %v", second)
		}
		j, err := job.FromJSON(second.GetSpec())
		if err != nil || j.Spec.From.StateHash != from.GetStateHash() || j.Spec.Train.Optimizer.Since != 20 {
			t.Errorf("continues from %+v, since %d; error %v", j.Spec.From, j.Spec.Train.Optimizer.Since, err)
		}
		taken := map[string]bool{}
		for _, i := range second.GetInherited() {
			taken[i.GetTaken()] = true
		}
		if !taken["continues"] || !taken["new"] {
			t.Errorf("inherited: %v", second.GetInherited())
		}
	})
}

func TestModelsToGoOnFromAreRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		s := await(t, ctl, submit(t, ctl, spec(t, "first", into(dir, func(j *job.Job) { j.Spec.Checkpoint.AtEnd = true }))), inPhase(proto.Phase_PHASE_DONE))
		at := s.GetCheckpoints()[0].GetLocation()
		for want, from := range map[string]job.From{
			"neither a checkpoint nor an exported model": {Model: dir},
			"relative path": {Model: "monday"},
			"it is another": {Model: at, StateHash: strings.Repeat("0", 32)},
		} {
			if _, err := ctl.Submit(t.Context(), spec(t, "other", func(j *job.Job) { j.Spec.From = &from })); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error %v, want %q", err, want)
			}
		}
	})
}
