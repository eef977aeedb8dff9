package coordinator

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// judgingFolder is a Storage whose verdicts come from a function.
type judgingFolder struct {
	*folder
	verdict func(context.Context) ([]byte, error)
}

func (f judgingFolder) Verdict(ctx context.Context, _ *proto.RemoteTask) ([]byte, error) {
	return f.verdict(ctx)
}

func undecided(ctx context.Context) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// submitGated submits a job on files, as fathom submit does.
func submitGated(t *testing.T, ctl *control.Control, name string, trial bool) {
	t.Helper()
	text := spec(t, name, func(j *job.Job) {
		j.Spec.Data = job.Data{Root: "/data", Format: "csv", Train: []string{"a.csv"}, Fields: []job.Field{{Name: "a"}}}
		j.Spec.Cluster.Workers, j.Spec.Checkpoint.Dir = 1, t.TempDir()
	})
	if _, err := ctl.Enqueue(t.Context(), &proto.SubmitRequest{Spec: text, Keep: true, Trial: trial}); err != nil {
		t.Fatal(err)
	}
}

func isJudged(s *proto.JobStatus) bool { return s.GetDetail() == judgingDetail }

func TestAJobIsDoneOnlyWithItsVerdictWhichIsGivenOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		_, stop := c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: judgingFolder{&folder{}, undecided}})
		c.servers("c0", "c1", "c2")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0", "c1", "c2")
		ctl := c.control("c0", "c1", "c2")
		submitGated(t, ctl, "first", false)
		submitGated(t, ctl, "trial", true)
		if s := await(t, ctl, "trial", inPhase(proto.Phase_PHASE_DONE)); s.GetVerdict() != nil {
			t.Errorf("a trial has the verdict %s", s.GetVerdict())
		}
		if s := await(t, ctl, "first", isJudged); control.Ended(s.GetPhase()) {
			t.Errorf("without a verdict, the job is %v", s.GetPhase())
		}
		var asked atomic.Int32
		storage := judgingFolder{&folder{}, func(context.Context) ([]byte, error) {
			asked.Add(1)
			return []byte(`{"passed":false}`), nil
		}}
		for _, node := range []string{"c1", "c2"} {
			stop()
			_, stop = c.coordinatorOf(Config{Node: node, Store: c.memory.Open(), Logger: c.log, Storage: storage})
			s := await(t, ctl, "first", inPhase(proto.Phase_PHASE_DONE))
			time.Sleep(time.Minute) // virtual
			if string(s.GetVerdict()) != `{"passed":false}` || asked.Load() != 1 {
				t.Errorf("under %s the verdict is %s, and the gate was asked %d times", node, s.GetVerdict(), asked.Load())
			}
		}
	})
}

func TestAJobCanBeCancelledWhileItIsJudged(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		var ended atomic.Bool
		ctl, _ := c.fresh(Config{Storage: judgingFolder{&folder{}, func(ctx context.Context) ([]byte, error) {
			defer ended.Store(true)
			return undecided(ctx)
		}}}, "d")
		submitGated(t, ctl, "first", false)
		await(t, ctl, "first", isJudged)
		if s, err := ctl.Cancel(t.Context(), "first"); err != nil || s.GetPhase() != proto.Phase_PHASE_CANCELLED {
			t.Errorf("the job is %v: %v", s.GetPhase(), err)
		}
		eventually(t, "the gate stops", ended.Load)
	})
}

func TestAJobWaitsOutAnOutageOfTheGateAndFailsWithoutAVerdict(t *testing.T) {
	for failure, want := range map[error]proto.Phase{syscall.EIO: proto.Phase_PHASE_DONE, errors.New("no such luck"): proto.Phase_PHASE_FAILED} {
		inBubble(t, func(t *testing.T, c *cluster) {
			var attempts atomic.Int32
			ctl, _ := c.fresh(Config{Storage: judgingFolder{&folder{}, func(context.Context) ([]byte, error) {
				if attempts.Add(1) < 3 {
					return nil, failure
				}
				return []byte(`{"passed":true}`), nil
			}}}, "d")
			submitGated(t, ctl, "first", false)
			s := await(t, ctl, "first", inPhase(want))
			if failed := want == proto.Phase_PHASE_FAILED; failed != strings.Contains(s.GetError(), failure.Error()) || failed != (s.GetVerdict() == nil) {
				t.Errorf("after %q the job has the error %q and the verdict %s", failure, s.GetError(), s.GetVerdict())
			}
		})
	}
}
