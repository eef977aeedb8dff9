package coordinator

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

func hasStartedOver(s *proto.JobStatus) bool {
	return slices.ContainsFunc(s.GetNotices(), func(n *proto.Notice) bool { return strings.HasPrefix(n.GetText(), restartNotice) })
}

// A server that is away may bring the majority back, so it gets the minute of replace-after. Empty disks bring nothing back.
func TestOnlyAMajorityThatMayReturnIsWaitedFor(t *testing.T) {
	for emptied, want := range map[int]time.Duration{1: time.Minute, 2: 15 * time.Second} {
		inBubble(t, func(t *testing.T, c *cluster) {
			c.coordinator("c0")
			var leaderless, wiped atomic.Bool
			var servers []*simNode
			for i := range 3 {
				var first string // the job's groups at first
				servers = append(servers, c.server(fmt.Sprint("ps-", i), func(g *proto.GroupReport) {
					first = cmp.Or(first, g.GetJob())
					if !leaderless.Load() || g.GetJob() != first {
						return
					}
					g.Leader = false
					g.LeaderNode = ""
					if i < emptied && wiped.Load() {
						g.Error = "its log is gone"
						g.Lost = true
						g.HasData = false
					}
				}, "c0"))
			}
			c.worker("worker-0", simWorker{digest: "d", stopAt: 4}, "c0")
			ctl := c.control("c0")
			name := submit(t, ctl, spec(t, "majority", nil))
			await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() == 3 })
			leaderless.Store(true)
			if emptied == 1 {
				servers[1].stop()
			}
			time.Sleep(5 * time.Second) // or a leader that is still reported would replace the empty replicas
			wiped.Store(true)
			began := time.Now()
			await(t, ctl, name, hasStartedOver)
			if waited := time.Since(began); waited < want || waited > want+15*time.Second {
				t.Errorf("with %d empty disks, the job starts over after %v, want about %v", emptied, waited, want)
			}
		})
	}
}

// A shard has four voters while a replica moves. Two of them are no majority, and cannot elect a leader.
func TestHalfOfTheVotersAreNoMajority(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		voters, away, empty int
		waits               time.Duration // 0: the shard has a majority
	}{
		{3, 1, 0, 0},
		{4, 1, 0, 0},
		{4, 2, 0, time.Minute},
		{4, 1, 1, time.Minute},
		{4, 0, 2, serverPatience},
		{5, 1, 1, 0},
	} {
		l := &leader{nodes: map[string]*node{}, cfg: Config{ReplaceAfter: time.Minute}}
		var s shardPlacement
		for i := range c.voters {
			m := member{Node: fmt.Sprint("ps-", i)}
			if i < c.empty {
				m.Role = lost
			}
			s.Members = append(s.Members, m)
			if i < c.voters-c.away {
				l.nodes[m.Node] = &node{name: m.Node, heard: now, broken: now}
			}
		}
		e := &entry{position: &position{}, placement: &jobPlacement{Formed: true, Shards: []shardPlacement{s}}}
		r := &run{entry: e, shards: []shardState{{}}}
		l.noteMajorityLoss(r, now)
		if r.loss.patience != c.waits {
			t.Errorf("of %d voters, %d are away and %d are empty: the job waits for %v, want %v", c.voters, c.away, c.empty, r.loss.patience, c.waits)
		}
	}
}

// An older checkpoint costs the steps between the two, which is right only if the newer one is gone for good.
func TestAnOutageIsNoReasonToStartOverFromAnOlderCheckpoint(t *testing.T) {
	submitted := spec(t, "older", into(t.TempDir(), func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 7 }))
	var status *proto.JobStatus
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500, stopAt: 10}, "c0")
		ctl := c.control("c0")
		status = await(t, ctl, submit(t, ctl, submitted), func(s *proto.JobStatus) bool { return len(s.GetCheckpoints()) > 0 })
	})
	older := status.GetCheckpoints()[0].GetLocation()
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	// Unlike 503, the status 507 is an outage that the client does not try again after pauses.
	for code, fallsBack := range map[int]bool{http.StatusNotFound: true, http.StatusInsufficientStorage: false} {
		store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
		t.Cleanup(store.Close)
		newer := "s3://models/run/newer?region=us-east-1&use_path_style=true&endpoint=" + store.URL
		from, err := firstUsable(t.Context(), new(checkpoint.Verifier), submitted, &position{status: status}, []string{newer, older})
		if got := from != nil && from.origin.Location == older; got != fallsBack || (err == nil) != fallsBack {
			t.Errorf("after the status %d, the job takes the older checkpoint: %t (error: %v)", code, got, err)
		}
	}
}

func TestADamagedCheckpointGivesWayToAnOlderOne(t *testing.T) {
	dir := t.TempDir()
	submitted := spec(t, "damaged", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 4 }))
	var status *proto.JobStatus
	var all []*checkpoint.Manifest
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 500, stopAt: 10}, "c0")
		ctl := c.control("c0")
		status = await(t, ctl, submit(t, ctl, submitted), func(s *proto.JobStatus) bool { return len(s.GetCheckpoints()) > 1 })
		all = manifests(t, dir)
	})
	older, newer := status.GetCheckpoints()[0].GetLocation(), status.GetCheckpoints()[1].GetLocation()
	expect := func(want string) {
		t.Helper()
		from, err := firstUsable(t.Context(), new(checkpoint.Verifier), submitted, &position{status: status}, []string{newer, older})
		if err != nil || from.origin.Location != want {
			t.Errorf("after a lost majority: %+v, %v, want %s", from, err, want)
		}
		from, err = newestOwn(t.Context(), new(checkpoint.Verifier), submitted, all[1].DataDigest)
		if err != nil || from == nil || from.origin.Location != want {
			t.Errorf("after a lost store: %+v, %v, want %s", from, err, want)
		}
		if e, err := checkpoint.NewestIntact(t.Context(), dir); err != nil || checkpoint.Join(dir, e.Name) != want {
			t.Errorf("for a local run: %s, %v, want %s", e.Name, err, want)
		}
	}
	expect(newer)
	file := filepath.Join(newer, all[1].Files[0].Name)
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)/2] ^= 1
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	expect(older)
}
