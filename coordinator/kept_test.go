package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestAModelIsKeptOrItsJobIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		cfg     Config
		dir     string
		refusal string
	}{
		"no place":               {refusal: "--checkpoint-dir"},
		"on one machine":         {cfg: Config{LocalDir: t.TempDir()}},
		"after an initial job":   {cfg: Config{Submit: spec(t, "first", nil), CheckpointDir: t.TempDir()}},
		"after an unsaved model": {cfg: Config{Submit: spec(t, "first", nil)}, dir: t.TempDir(), refusal: "would destroy the model of job first"},
	} {
		inBubble(t, func(t *testing.T, cluster *cluster) {
			ctl, _ := cluster.fresh(c.cfg, "d")
			if c.cfg.Submit != nil {
				awaitInitial(t, ctl, inPhase(proto.Phase_PHASE_DONE))
			}
			next := spec(t, "next", func(j *job.Job) { j.Spec.Checkpoint.Dir = c.dir })
			_, err := ctl.Enqueue(t.Context(), &proto.SubmitRequest{Spec: next, Keep: true})
			if (err != nil) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Fatalf("%s: the error is %v, want %q", name, err, c.refusal)
			}
			if err != nil {
				return
			}
			if s := await(t, ctl, "next", inPhase(proto.Phase_PHASE_DONE)); len(s.GetCheckpoints()) != 1 {
				t.Errorf("%s: the model has the checkpoints %v", name, s.GetCheckpoints())
			}
		})
	}
}

func TestTrialsDisplaceOnlyTrials(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		ctl, _ := c.fresh(Config{CheckpointDir: t.TempDir(), KeepJobs: 1}, "d")
		for i := range 1 + trialsKept + 1 {
			name := fmt.Sprint("job-", i)
			if _, err := ctl.Enqueue(t.Context(), &proto.SubmitRequest{Spec: spec(t, name, nil), Keep: true, Trial: i > 0}); err != nil {
				t.Fatal(err)
			}
			await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		}
		time.Sleep(3 * retryPause) // simulated
		for name, want := range map[string]int{"job-0": 1, "job-1": 0, "job-2": 1} {
			if got := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE)).GetCheckpoints(); len(got) != want {
				t.Errorf("%s has the checkpoints %v, want %d", name, got, want)
			}
		}
	})
}
