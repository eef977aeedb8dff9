package coordinator

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
)

// registry is a folder whose models can be withdrawn and labelled.
type registry struct {
	*folder
	withdrawn, labelled string
}

func (r *registry) set(withdrawn, labelled string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.withdrawn, r.labelled = withdrawn, labelled
}

func (r *registry) Withdrawn(_ context.Context, _, name string) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return name == r.withdrawn, nil
}

func (r *registry) Remove(ctx context.Context, models, name string) error {
	r.mu.Lock()
	labelled := r.labelled
	r.mu.Unlock()
	if name == labelled {
		return follower.ErrModelInUse
	}
	return r.folder.Remove(ctx, models, name)
}

// withRegistry starts a follower that keeps so many models. day trains one more file, and returns the models kept then.
func withRegistry(t *testing.T, c *cluster, keep uint32) (r *registry, day func(file, model string) []string) {
	r = &registry{folder: &folder{models: map[string]string{}}}
	c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: r})
	c.servers("c0")
	c.worker("worker-0", simWorker{digest: "d"}, "c0")
	ctl, begin := c.control("c0"), follow(t.TempDir())
	begin.Begin.Keep = keep
	if _, err := ctl.Follow(t.Context(), begin); err != nil {
		t.Fatal(err)
	}
	return r, func(file, model string) []string {
		t.Helper()
		r.arrive(file)
		awaitFollower(t, ctl, func(f *proto.Follower) bool { return f.GetNewest() == model })
		time.Sleep(time.Minute) // virtual
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.Sorted(maps.Keys(r.models))
	}
}

func TestNoModelContinuesFromAWithdrawnOne(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		r, day := withRegistry(t, c, 2)
		day("01.csv", "000001")
		r.set("000001", "")
		awaitFollower(t, c.control("c0"), func(f *proto.Follower) bool { return strings.Contains(f.GetTrouble(), "no earlier model") })
		r.set("", "")
		day("02.csv", "000002")
		r.set("000002", "")
		if kept := day("03.csv", "000003"); !slices.Contains(kept, "000001") {
			t.Errorf("the withdrawn model has displaced the only good one to go back to: %v are kept", kept)
		}
		if got := r.learned(t); !slices.Equal(got, []string{"01.csv", "03.csv"}) {
			t.Errorf("the newest model has learned from %v", got)
		}
	})
}

func TestLabelledModelIsKeptUntilItsLabelMoves(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		r, day := withRegistry(t, c, 1)
		day("01.csv", "000001")
		r.set("", "000001")
		if kept := day("02.csv", "000002"); !slices.Equal(kept, []string{"000001", "000002"}) {
			t.Errorf("%v are kept", kept)
		}
		r.set("", "")
		if kept := day("03.csv", "000003"); !slices.Equal(kept, []string{"000003"}) {
			t.Errorf("without the label %v are kept", kept)
		}
	})
}
