package coordinator

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// openJob leaves all of its training to the rows, which the file does not tell.
func openJob(t *testing.T, dir string, sets ...string) *job.Job {
	t.Helper()
	j, err := job.Parse("open.yaml", []byte(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: open}
spec:
  data: {format: csv, train: [a.csv], valid: [b.csv], test: [c.csv], fields: [{name: user}]}
  model: {name: lr}
  cluster: {workers: 1, ps: 3, shards: 2}
`), append(sets, "spec.checkpoint.dir="+dir))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestWhatAJobLeavesOpenFollowsFromTheRows(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		nodes := c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		ctl := c.control("c0")
		open := openJob(t, t.TempDir())
		got := await(t, ctl, submit(t, ctl, open.JSON()), inPhase(proto.Phase_PHASE_DONE))
		want := open.Resolve(job.Facts{Records: simTrainRows, Positives: 0.25})
		if string(got.GetSpec()) != string(want.JSON()) || got.GetSpecDigest() != want.Digest() || got.GetEpochs() != uint64(want.Spec.Train.Epochs) ||
			got.GetSteps() != uint64(want.Steps(simTrainRows)) {
			t.Errorf("trained with %s, %d epochs, %d steps; want %s", got.GetSpec(), got.GetEpochs(), got.GetSteps(), want.JSON())
		}
		nodes[0].mu.Lock()
		defer nodes[0].mu.Unlock()
		for _, o := range nodes[0].orders {
			for _, g := range o.GetGroups() {
				if rows := schemaIn(g).Tables[0].Columns[0].Optimizer; rows != want.Spec.Train.Optimizer {
					t.Fatalf("a server was ordered to train with %+v, want %+v", rows, want.Spec.Train.Optimizer)
				}
			}
		}
	})
}

// A job that goes on from a checkpoint leaves open what the checkpoint's job has found.
func TestARestoredJobGoesOnAsItBegan(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0")
		ctl := c.control("c0")
		dir := t.TempDir()
		first := openJob(t, dir, "spec.train={epochs: 2, batch_size: 100, optimizer: {learning_rate: 0.5}}", "spec.checkpoint.every_steps=10")
		s := await(t, ctl, submit(t, ctl, first.JSON()), inPhase(proto.Phase_PHASE_DONE))
		at := slices.IndexFunc(s.GetCheckpoints(), func(c *proto.CheckpointInfo) bool { return c.GetStep() == 10 })
		if at < 0 {
			t.Fatalf("no checkpoint of step 10: %v", s.GetCheckpoints())
		}
		name, err := ctl.Restore(t.Context(), openJob(t, dir, "spec.train.epochs=3").JSON(), s.GetCheckpoints()[at].GetLocation())
		if err != nil {
			t.Fatal(err)
		}
		done := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		j, err := job.FromJSON(done.GetSpec())
		if err != nil {
			t.Fatal(err)
		}
		if tr := j.Spec.Train; tr.Epochs != 3 || tr.BatchSize != 100 || tr.Optimizer.LearningRate != 0.5 || len(j.Spec.Auto) > 0 {
			t.Errorf("continued with %+v", tr)
		}
	})
}
