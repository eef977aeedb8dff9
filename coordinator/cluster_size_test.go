package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// unsized is a job as fathom submit sends it if its file says nothing of the cluster.
func unsized(t *testing.T) []byte {
	j := openJob(t, t.TempDir(), "spec.cluster={}")
	j.Spec.Cluster.Workers, j.Spec.Cluster.PS, j.Spec.Cluster.Replicas = 0, 0, 0
	return j.JSON()
}

func TestAJobUsesTheClusterThatIsThere(t *testing.T) {
	for _, want := range []job.Cluster{
		{Workers: 3, PS: 1, Replicas: 1, Shards: 4},
		{Workers: 1, PS: 3, Replicas: 3, Shards: 3},
		{Workers: 1, PS: 13, Replicas: 3, Shards: 13},
	} {
		t.Run(fmt.Sprint(want.PS, " servers"), func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *cluster) {
				c.coordinator("c0")
				ctl := c.control("c0")
				name := submit(t, ctl, unsized(t)) // the nodes come while it waits
				for i := range want.PS {
					c.server(fmt.Sprint("ps-", i), nil, "c0")
				}
				time.Sleep(time.Second)
				for i := range want.Workers {
					c.worker(fmt.Sprint("worker-", i), simWorker{digest: "d"}, "c0")
				}
				trained, err := job.FromJSON(await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE)).GetSpec())
				if err != nil {
					t.Fatal(err)
				}
				if got := trained.Spec.Cluster; got != want {
					t.Errorf("the job has trained on %+v, want %+v", got, want)
				}
			})
		})
	}
}

func TestAJobKeepsASingleReplicaOnlyIfTheClusterHasNoMoreServers(t *testing.T) {
	for away, want := range map[int]string{0: "keeps a single replica", 2: "waits for parameter servers"} {
		inBubble(t, func(t *testing.T, c *cluster) {
			c.coordinator("c0")
			c.server("ps-0", nil, "c0")
			for i := range away {
				n := c.server(fmt.Sprint("away-", i), nil, "c0")
				time.Sleep(time.Second)
				n.stop()
			}
			time.Sleep(time.Minute)
			reply, err := c.control("c0").Enqueue(t.Context(), &proto.SubmitRequest{Spec: unsized(t)})
			if told := reply.GetWarnings(); err != nil || len(told) != 1 || !strings.Contains(told[0], want) {
				t.Errorf("with %d servers away: %q, %v; want %q", away, told, err, want)
			}
		})
	}
}

func TestAJobShowsItsStepsBeforeAnyServerHasJoined(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		ctl := c.control("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		name := submit(t, ctl, unsized(t))
		early := await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetSteps() > 0 })
		c.server("ps-0", nil, "c0")
		done := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		trained, err := job.FromJSON(done.GetSpec())
		if err != nil {
			t.Fatal(err)
		}
		if trained.Spec.Cluster.PS != 1 || done.GetSteps() != early.GetSteps() {
			t.Errorf("after showing %d steps, the job has trained %d on %+v", early.GetSteps(), done.GetSteps(), trained.Spec.Cluster)
		}
	})
}
