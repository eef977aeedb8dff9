package live

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// hanging is a coordinator with one server that may stop answering.
type hanging struct {
	following
	hangs atomic.Bool
}

func (h *hanging) Nodes(ctx context.Context) ([]*proto.NodeStatus, error) {
	if h.hangs.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return []*proto.NodeStatus{{Node: "ps-0", Alive: true}}, nil
}

func (h *hanging) Groups(context.Context, string) (*proto.GroupsReply, error) { return nil, nil }

func pageOf(t *testing.T, b *Board) *report.Page {
	t.Helper()
	page, err := (&Page{Board: b}).page(t.Context(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return page
}

func TestASilentCoordinatorIsToldWithinThreeSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, c := NewBoard(time.Now), new(hanging)
		ctx, stop := context.WithCancel(t.Context())
		go b.WatchCluster(ctx, c)
		for _, want := range []string{"", report.NoAnswer, ""} {
			c.hangs.Store(want != "")
			time.Sleep(3 * time.Second)
			synctest.Wait()
			if got := pageOf(t, b).Live.Banner.State; got != want {
				t.Errorf("the state is %q, want %q", got, want)
			}
		}
		stop()
		synctest.Wait()
		if live := pageOf(t, b).Live; len(live.Nodes) > 0 || live.Banner.State != "" {
			t.Errorf("after its own cluster has stopped, a run shows %+v and %+v", live.Nodes, live.Banner)
		}
	})
}

func TestTheEndWaitsOnlyForOpenPages(t *testing.T) {
	for name, c := range map[string]struct {
		viewer      string
		asksAgain   bool
		least, most time.Duration
	}{
		"a download":    {},
		"an open page":  {viewer: "a", asksAgain: true, least: time.Second, most: 1100 * time.Millisecond},
		"a closed page": {viewer: "a", least: viewerLasts, most: viewerLasts + time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, begin := NewBoard(time.Now), time.Now()
			b.viewed(c.viewer)
			b.End(report.Banner{State: "done", Final: true})
			b.End(report.Banner{State: "stopped"})
			if c.asksAgain {
				time.AfterFunc(time.Second, func() { b.viewed(c.viewer) })
			}
			b.AwaitViewers()
			if took := time.Since(begin); took < c.least || took > c.most || b.banner().State != "done" {
				t.Errorf("%s: waited for %s, and shows %+v", name, took, b.banner())
			}
		})
	}
}

func TestFailuresOutlastRoutineEvents(t *testing.T) {
	t.Parallel()
	b := NewBoard(time.Now)
	b.Status(jobtest.Done())
	b.found([]*proto.NodeStatus{{Node: "ps-1", Alive: true}}, nil)
	b.found([]*proto.NodeStatus{{Node: "ps-1"}}, nil)
	b.Restarted("ps-1", 2)
	for range 2 * eventsMax {
		b.happen(time.Now(), "routine")
	}
	var live, saved strings.Builder
	if err := pageOf(t, b).Write(&live); err != nil {
		t.Fatal(err)
	}
	if err := (&report.Page{Runs: []*report.Run{b.Run(&report.Result{Job: "small"})}}).Write(&saved); err != nil {
		t.Fatal(err)
	}
	const restart = "started again: ps-1 2 times"
	if !strings.Contains(live.String(), "ps-1 is gone") || !strings.Contains(live.String(), restart) {
		t.Errorf("the live page lacks the failure:\n%s", &live)
	}
	if !strings.Contains(saved.String(), restart) {
		t.Errorf("the report lacks the restart:\n%s", &saved)
	}
}
