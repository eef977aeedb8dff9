package coordinator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

func shardsOf(t *testing.T, s *proto.JobStatus) int {
	t.Helper()
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		t.Fatal(err)
	}
	return j.Spec.Cluster.Shards
}

func TestReshardingIsRefusedWithTheReason(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		ctl := c.control("c0")
		refused := func(name string, shards int, code codes.Code, why string) {
			t.Helper()
			if _, err := ctl.Reshard(t.Context(), name, shards); status.Code(err) != code || !strings.Contains(err.Error(), why) {
				t.Errorf("%s to %d shards: %v, want %s", name, shards, err, why)
			}
		}
		refused("", 8, codes.NotFound, "no job yet")
		submit(t, ctl, spec(t, "nowhere", nil))
		refused("nowhere", 8, codes.FailedPrecondition, "spec.checkpoint.dir")
		submit(t, ctl, spec(t, "somewhere", func(j *job.Job) { j.Spec.Checkpoint.Dir = t.TempDir() }))
		refused("somewhere", 2000, codes.InvalidArgument, "1024")
		if _, err := ctl.Cancel(t.Context(), "somewhere"); err != nil {
			t.Fatal(err)
		}
		refused("somewhere", 8, codes.FailedPrecondition, "is cancelled")
	})
}

// A job whose checkpoints cannot be written goes on with the shards that it has.
func TestReshardingWithoutACheckpointFails(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		ctl := c.control("c0")
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		name := submit(t, ctl, spec(t, "a", func(j *job.Job) { j.Spec.Checkpoint.Dir, j.Spec.Train.Epochs = filepath.Join(file, "below"), 1000 }))
		before, err := ctl.Reshard(t.Context(), name, 8)
		if err != nil {
			t.Fatal(err)
		}
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		s := await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetResharding().GetState() != proto.Resharding_STATE_WANTED })
		if r := s.GetResharding(); r.GetState() != proto.Resharding_STATE_FAILED || !strings.Contains(r.GetError(), "checkpoint cannot be made") || shardsOf(t, s) != int(before.GetResharding().GetFrom()) {
			t.Fatalf("resharding: %v", r)
		}
		await(t, ctl, name, func(now *proto.JobStatus) bool { return now.GetStep() > s.GetStep()+10 })
	})
}

// The checkpoints of earlier shards count towards those that are kept.
func TestCheckpointsOfEarlierShardsAreDeleted(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		for _, name := range []string{"ps-0", "ps-1", "ps-2"} {
			c.server(name, func(g *proto.GroupReport) {
				if g.GetShard() >= 2 && g.GetHash() != nil { // the sum must stay that of two shards
					g.Hash = make([]byte, hashBytes)
				}
			}, "c0")
		}
		ctl, dir := c.control("c0"), t.TempDir()
		name := submit(t, ctl, spec(t, "a", func(j *job.Job) { j.Spec.Checkpoint = job.Checkpoint{Dir: dir, Keep: 1, AtEnd: true} }))
		if _, err := ctl.Reshard(t.Context(), name, 8); err != nil {
			t.Fatal(err)
		}
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		synctest.Wait()
		left, err := filepath.Glob(filepath.Join(dir, "*", "*", checkpoint.ManifestName))
		if err != nil || len(left) != 1 || shardsOf(t, s) != 8 {
			t.Errorf("with %d shards these are left: %v, %v", shardsOf(t, s), left, err)
		}
	})
}

// The number of shards that is asked for between two files holds for all later ones, under the next leader too.
func TestFollowedFilesKeepTheNewShards(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := t.TempDir(), &folder{models: map[string]string{}}
		_, stop := c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: f})
		c.servers("c0", "c1")
		c.worker("worker-0", simWorker{digest: "d"}, "c0", "c1")
		ctl := c.control("c0", "c1")
		if _, err := ctl.Follow(t.Context(), follow(dir)); err != nil {
			t.Fatal(err)
		}
		f.arrive("01.csv")
		awaitFollower(t, ctl, trainedOn(1))
		if _, err := ctl.Reshard(t.Context(), "clicks", 5); err != nil {
			t.Fatal(err)
		}
		for i, name := range []string{"02.csv", "03.csv"} {
			f.arrive(name)
			awaitFollower(t, ctl, trainedOn(uint64(2+i)))
			if s, err := ctl.Status(t.Context(), ""); err != nil || shardsOf(t, s) != 5 {
				t.Fatalf("the job of %s: %v, %v", name, s, err)
			}
			if i == 0 {
				c.coordinatorOf(Config{Node: "c1", Store: c.memory.Open(), Logger: c.log, Storage: f})
				stop()
			}
		}
	})
}
