package coordinator

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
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
