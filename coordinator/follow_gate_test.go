package coordinator

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// gatedFolder rejects the files that have "bad" in their names, after calling meanwhile.
type gatedFolder struct {
	*folder
	meanwhile func() error
}

func (f gatedFolder) Judge(_ context.Context, s *proto.JobStatus, _ string) (*chain.Rejection, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err == nil && f.meanwhile != nil {
		err = f.meanwhile()
	}
	if err != nil {
		return nil, err
	}
	r := &chain.Rejection{Files: map[string]string{}}
	for _, name := range j.Spec.Data.Train {
		if strings.Contains(name, "bad") {
			r.Files[name] = "it has no clicks"
		}
	}
	if len(r.Files) == 0 {
		return nil, nil
	}
	return r, nil
}

func heldBack(f *proto.Follower) (names []string) {
	for _, l := range f.GetLinks() {
		for _, file := range l.GetFiles() {
			if file.GetHeldBack() != "" {
				names = append(names, file.GetName())
			}
		}
	}
	return names
}

// TestVerdictsAndReleasesOutliveTheStore: every step is taken by a new cluster.
func TestVerdictsAndReleasesOutliveTheStore(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := twoModels(t, c)
		next := func(r *proto.FollowRequest, files uint64, held ...string) {
			t.Helper()
			ctl, stop := c.fresh(Config{Storage: gatedFolder{folder: f}}, "d")
			defer stop()
			ask(t, ctl, follow(dir))
			ask(t, ctl, r)
			awaitFollower(t, ctl, func(f *proto.Follower) bool { return trainedOn(files)(f) && slices.Equal(heldBack(f), held) })
		}
		f.arrive("03.csv", "04-bad.csv", "05.csv")
		next(&proto.FollowRequest{}, 4, "04-bad.csv")
		if got, want := f.learned(t), []string{"01.csv", "02.csv", "03.csv", "05.csv"}; !slices.Equal(got, want) || len(f.models) != 3 {
			t.Errorf("the models %v are published, and the newest has learned from %v, want %v", f.models, got, want)
		}
		next(&proto.FollowRequest{Retry: []string{"*"}}, 4, "04-bad.csv") // without its name it is only checked again
		next(&proto.FollowRequest{Retry: []string{"04-bad.csv"}}, 4)
		next(&proto.FollowRequest{}, 5)
	})
}

// TestNothingIsPublishedWithoutAVerdict, and the gauges tell.
func TestNothingIsPublishedWithoutAVerdict(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		f := &folder{models: map[string]string{}}
		working := make(chan struct{})
		s, _ := c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: gatedFolder{f, func() error {
			select {
			case <-working:
				return nil
			default:
				return errors.New("the disk is full")
			}
		}}})
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		ctl := c.control("c0")
		registry := prometheus.NewRegistry()
		registry.MustRegister(s.metrics.filesHeldBack, s.metrics.filesWaiting, s.metrics.days[follower.GaugeRefused])
		alerts, err := os.ReadFile("../deploy/monitoring/alerts.yaml")
		if err != nil {
			t.Fatal(err)
		}
		gauges := func(want ...float64) { // held back, waiting, retraining refused
			t.Helper()
			eventually(t, "the gauges are as wanted", func() bool {
				families, err := registry.Gather()
				var got []float64
				for _, family := range families {
					if !strings.Contains(string(alerts), family.GetName()) {
						t.Fatalf("no alert uses %s", family.GetName())
					}
					got = append(got, family.GetMetric()[0].GetGauge().GetValue())
				}
				return err == nil && slices.Equal(got, want)
			})
		}
		ask(t, ctl, follow(t.TempDir()))
		f.arrive("01.csv")
		awaitFollower(t, ctl, func(f *proto.Follower) bool { return strings.Contains(f.GetTrouble(), "the disk is full") })
		f.arrive("02-bad.csv")
		gauges(0, 2, 0)
		if told := ask(t, ctl, &proto.FollowRequest{}); told.GetNewest() != "" {
			t.Errorf("published without a verdict: %v", told)
		}
		close(working)
		gauges(1, 0, 0)
		ask(t, ctl, &proto.FollowRequest{LeaveOut: []string{"02-bad.csv"}})
		gauges(0, 0, 0)
		ask(t, ctl, &proto.FollowRequest{Stop: true})
		gauges()
	})
}

// TestAFileThatIsRepairedBeforeItIsCheckedIsTrainedAgain: the gate would see other records than the model has.
func TestAFileThatIsRepairedBeforeItIsCheckedIsTrainedAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		f := &folder{models: map[string]string{}}
		ctl, _ := c.fresh(Config{Storage: gatedFolder{f, func() error {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.files[0].Version = "repaired"
			return nil
		}}}, "d")
		ask(t, ctl, follow(t.TempDir()))
		f.arrive("01.csv")
		if told := awaitFollower(t, ctl, trainedOn(1)); told.GetNewest() != "000002" || len(f.models) != 1 {
			t.Errorf("told %v; published %v", told, f.models)
		}
	})
}

// stubborn is a Storage whose gate stops every model.
type stubborn struct {
	*folder
	asked chan struct{}
}

func (p stubborn) PublishJob(context.Context, string, *proto.JobStatus, string, follower.PublishOptions) (string, error) {
	p.asked <- struct{}{}
	return "", follower.HeldBack{"it is worse"}
}

func TestAnInitialJobThatIsHeldBackIsPublishedByALeaderThatOverrulesTheGate(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		p := stubborn{&folder{models: map[string]string{}}, make(chan struct{}, 1000)}
		cfg := Config{Submit: spec(t, "first", nil), Publish: t.TempDir(), Storage: p}
		ctl, stop := c.fresh(cfg, "d")
		awaitInitial(t, ctl, func(s *proto.JobStatus) bool {
			return slices.Equal(s.GetPublication().GetHeldBack(), []string{"it is worse"})
		})
		time.Sleep(time.Minute) // virtual
		if stop(); len(p.asked) != 1 {
			t.Errorf("the model was exported and checked %d times", len(p.asked))
		}
		cfg.Node, cfg.Store, cfg.Storage = "c1", c.memory.Open(), p.folder
		c.coordinatorOf(cfg)
		awaitInitial(t, c.control("c1"), published)
	})
}
