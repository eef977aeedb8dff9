package coordinator

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/coordinator/store/storetest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// fresh starts a cluster with an empty store, whose worker finds data with the given digest. stop ends all of it.
func (c *cluster) fresh(cfg Config, digest string) (ctl *control.Control, stop func()) {
	first := len(c.stops)
	c.memory = storetest.NewMemory()
	cfg.Node, cfg.Store, cfg.Logger = "c0", c.memory.Open(), c.log
	c.coordinatorOf(cfg)
	c.servers("c0")
	c.worker("worker-0", simWorker{digest: digest, stepMs: 500}, "c0")
	ctl = c.control("c0")
	stops := slices.Clone(c.stops[first:])
	return ctl, func() {
		for _, stop := range slices.Backward(stops) {
			stop()
		}
	}
}

func ask(t *testing.T, ctl *control.Control, r *proto.FollowRequest) *proto.Follower {
	t.Helper()
	told, err := ctl.Follow(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return told
}

// twoModels leaves a place with the models of 01.csv and 02.csv, and no cluster.
func twoModels(t *testing.T, c *cluster) (dir string, f *folder) {
	dir, f = t.TempDir(), &folder{models: map[string]string{}}
	ctl, stop := c.fresh(Config{Storage: f}, "d")
	ask(t, ctl, follow(dir))
	for i, name := range []string{"01.csv", "02.csv"} {
		f.arrive(name)
		awaitFollower(t, ctl, trainedOn(uint64(i+1)))
	}
	stop()
	return dir, f
}

// TestAFollowerOutlivesItsStore: every step is taken by a new cluster, one of them in the middle of a job.
func TestAFollowerOutlivesItsStore(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := twoModels(t, c)
		next := func(r *proto.FollowRequest, until func(*proto.Follower) bool) *proto.Follower {
			t.Helper()
			ctl, stop := c.fresh(Config{Storage: f}, "d")
			defer stop()
			ask(t, ctl, follow(dir))
			ask(t, ctl, r)
			return awaitFollower(t, ctl, until)
		}
		learned := func(want ...string) {
			t.Helper()
			if got := f.learned(t); !slices.Equal(got, want) {
				t.Errorf("model %s has learned from %v, want %v", f.newest, got, want)
			}
		}
		next(&proto.FollowRequest{LeaveOut: []string{"02.csv"}}, func(*proto.Follower) bool { return true })
		f.arrive("03.csv")
		looks := 0
		next(&proto.FollowRequest{}, func(f *proto.Follower) bool {
			if all := f.GetLinks(); all[len(all)-1].GetState() == "training" {
				looks++
			}
			return looks > 1
		})
		f.arrive("04.csv") // it must not join the job that was under way
		told := next(&proto.FollowRequest{}, trainedOn(3))
		learned("01.csv", "03.csv", "04.csv")
		if told.GetNewest() != "000005" || told.GetAside() != 1 {
			t.Errorf("told: %v", told)
		}
		next(&proto.FollowRequest{BackTo: 4, Retry: []string{"02.csv"}}, trainedOn(3))
		learned("01.csv", "03.csv", "02.csv")
	})
}

func TestAPlaceThatCannotBeContinuedIsRefused(t *testing.T) {
	for want, spoil := range map[string]func(dir string, f *folder, r *proto.FollowJob) error{
		"no list of the files": func(dir string, _ *folder, _ *proto.FollowJob) error {
			return os.Remove(filepath.Join(dir, follower.ListName))
		},
		"cannot be read": func(dir string, _ *folder, _ *proto.FollowJob) error {
			return os.WriteFile(filepath.Join(dir, follower.ListName), []byte(`{"format": 1, "li`), 0o600)
		},
		"is older than model 000003": func(_ string, f *folder, _ *proto.FollowJob) error { f.models["000003"] = "elsewhere"; return nil },
		"checkpoint of model 000002 is gone": func(_ string, f *folder, _ *proto.FollowJob) error {
			return os.RemoveAll(f.models["000002"])
		},
		"the models of job clicks, not of views": func(_ string, _ *folder, r *proto.FollowJob) error {
			r.Sets = append(r.Sets, "metadata.name=views")
			return nil
		},
	} {
		inBubble(t, func(t *testing.T, c *cluster) {
			dir, f := twoModels(t, c)
			r := follow(dir)
			if err := spoil(dir, f, r.Begin); err != nil {
				t.Fatal(err)
			}
			ctl, _ := c.fresh(Config{Storage: f, Follow: r.Begin}, "d")
			if _, err := ctl.Follow(t.Context(), r); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want a refusal with %q", err, want)
			}
			// Who has not waited for the launch is told, too.
			eventually(t, "following says "+want, func() bool {
				_, err := ctl.Following(t.Context())
				return status.Code(err) == codes.NotFound && strings.Contains(err.Error(), want)
			})
		})
	}
}

// TestAPlaceWithoutAListIsContinuedFromItsNewestModel, when people say so, and from no other.
func TestAPlaceWithoutAListIsContinuedFromItsNewestModel(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := twoModels(t, c)
		if err := os.Remove(filepath.Join(dir, follower.ListName)); err != nil {
			t.Fatal(err)
		}
		f.place = dir
		from := func(model string) *proto.FollowRequest {
			r := follow(dir)
			r.Begin.SkipPresent, r.Begin.Sets = true, append(r.Begin.Sets, "spec.from.model="+model)
			return r
		}
		ctl, _ := c.fresh(Config{Storage: f}, "d")
		if _, err := ctl.Follow(t.Context(), from(f.models["000001"])); status.Code(err) != codes.InvalidArgument {
			t.Errorf("from an older model: %v", err)
		}
		ask(t, ctl, from(dir))
		if _, err := ctl.Follow(t.Context(), follow(dir)); status.Code(err) != codes.InvalidArgument {
			t.Errorf("without a model to continue from: %v", err)
		}
		before := f.models["000002"]
		f.arrive("03.csv")
		awaitFollower(t, ctl, trainedOn(1))
		s, err := ctl.Status(t.Context(), "")
		if err != nil || len(s.GetInherited()) == 0 || f.models["000002"] != before {
			t.Errorf("status %v, %v", s, err)
		}
		// The place now stands for the very model that has the file.
		ask(t, ctl, &proto.FollowRequest{LeaveOut: []string{"03.csv"}})
		f.arrive("04.csv")
		awaitFollower(t, ctl, func(f *proto.Follower) bool { return strings.Contains(f.GetTrouble(), "one of the later models") })
	})
}

// TestAnOlderClusterDoesNotTakeThePlaceBack from the one that has continued.
func TestAnOlderClusterDoesNotTakeThePlaceBack(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := twoModels(t, c)
		old := c.memory
		f.arrive("03.csv")
		ctl, stop := c.fresh(Config{Storage: f}, "d")
		ask(t, ctl, follow(dir))
		awaitFollower(t, ctl, trainedOn(3))
		stop()
		c.coordinatorOf(Config{Node: "c0", Store: old.Open(), Logger: c.log, Storage: f})
		awaitFollower(t, c.control("c0"), func(f *proto.Follower) bool { return strings.Contains(f.GetTrouble(), "another cluster") })
		if f.newest != "000003" {
			t.Errorf("the newest model is %s", f.newest)
		}
	})
}

// TestTheChainOfAnEarlierVersionIsListed, and a new store takes it although it needs several writes.
func TestTheChainOfAnEarlierVersionIsListed(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		const files = 2*store.OpsMax + 1
		var links []string
		for i := range files {
			links = append(links, fmt.Sprintf(`{"number":%d,"state":"aside","why":"left out","files":[{"name":"%03d.csv","size":1}]}`, i+1, i))
		}
		storeLinks(t, c.memory.Open(), links...)
		_, stop := c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: &folder{}})
		dir := ask(t, c.control("c0"), &proto.FollowRequest{}).GetModels()
		eventually(t, "the list is written", func() bool {
			_, err := os.Stat(filepath.Join(dir, follower.ListName))
			return err == nil
		})
		stop()
		ctl, stop := c.fresh(Config{Storage: &folder{}}, "d")
		ask(t, ctl, follow(dir))
		stop()
		c.coordinatorOf(Config{Node: "c1", Store: c.memory.Open(), Logger: c.log, Storage: &folder{}})
		if told := ask(t, c.control("c1"), &proto.FollowRequest{}); told.GetAside() != files {
			t.Errorf("%d files are aside, want %d", told.GetAside(), files)
		}
	})
}
