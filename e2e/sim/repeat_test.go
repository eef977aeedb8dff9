package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/publish"
	"github.com/fathom-train/fathom/worker/report"
)

// appliedJob is a job as a resource has it, on the file of a day.
type appliedJob struct {
	name, file string
	// fromStore continues from the current model. lost ends the cluster once it trains.
	fromStore, lost, force bool
}

// apply trains a job in a new, empty cluster. It returns the name of its model, or why that is held back.
func (v *volume) apply(ctx context.Context, a appliedJob) (outcome string) {
	j, err := job.FromJSON(v.small(1))
	v.must(err)
	j.Metadata.Name, j.Spec.Data.Train, j.Spec.Checkpoint.Dir = a.name, []string{a.file}, ""
	if a.fromStore {
		j.Spec.From = &job.From{Model: v.models}
	}
	known := newTruth()
	known.branches = true
	dir := filepath.Join(v.dir, "..", "applied")
	c := newCluster(v.wrong, v.rng, dir, v.log, known, schedule{}, func(c *cluster) {
		c.remoteTasks = v.remoteTasks
		c.configure = func(cfg *coordinator.Config) {
			cfg.Submit, cfg.Publish, cfg.Storage = j.JSON(), v.models, publish.New(2, a.force)
		}
	})
	defer c.stop()
	ctl, err := c.control()
	v.must(err)
	defer ctl.Close()
	for end := time.Now().Add(10 * progressLimit); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		s, _ := ctl.Status(ctx, a.name) // it is not known at first
		switch p := s.GetPublication(); {
		case a.lost && s.GetPhase() == proto.Phase_PHASE_TRAINING:
			v.stall(c)
			return "lost"
		case p.GetModel() != "":
			return filepath.Base(p.GetModel())
		case len(p.GetHeldBack()) > 0:
			return strings.Join(p.GetHeldBack(), "; ")
		}
	}
	return "it has not ended"
}

// stall takes the workers of a cluster away, and leaves its coordinators a moment.
func (v *volume) stall(c *cluster) {
	for _, name := range workers {
		c.kill(c.node(name), false)
	}
	<-time.After(time.Second)
}

// TestRepeatedAndRecoveredJobsChangeNothing, although each gets a new cluster and old models are deleted.
func TestRepeatedAndRecoveredJobsChangeNothing(t *testing.T) {
	days := writeFollowed(t)
	onVolume(t, *first, func(string) []string { return days[:1] }, func(ctx context.Context, v *volume) {
		expect := func(a appliedJob, outcome, current string) {
			got := v.apply(ctx, a)
			now, _ := os.Readlink(filepath.Join(v.models, artifact.NewestName)) // there is none at first
			if !strings.Contains(got, outcome) || now != current {
				v.wrong.Errorf("%+v: %s, and %q is current; want %s, and %q", a, got, now, outcome, current)
			}
		}
		early, one, two := appliedJob{name: "early", file: days[0]}, appliedJob{name: "m", file: days[1]}, appliedJob{name: "m", file: days[2]}
		warm := appliedJob{name: "m", file: days[3], fromStore: true}
		expect(appliedJob{name: early.name, file: early.file, lost: true}, "lost", "")
		expect(one, "000001", "000001")
		expect(early, "another job has published model 000001", "000001")
		expect(two, "000002", "000002")
		expect(one, "000001", "000002")
		expect(warm, "000003", "000003")
		expect(warm, "000003", "000003")
		if _, err := os.Stat(filepath.Join(v.models, "000001", artifact.ManifestName)); err == nil {
			v.wrong.Errorf("the first model is still there")
		}
		expect(one, "000001", "000003")
		v.rollBack(ctx, "000003", "000002")
		expect(warm, "model 000003, which is withdrawn", "000002")
		one.force = true
		expect(one, "000004", "000004")
		expect(one, "000004", "000004")
	})
}

// TestAJobThatIsTrainedAgainPassesTheGate only if its data and its model resemble those of the current one, whatever its name.
func TestAJobThatIsTrainedAgainPassesTheGate(t *testing.T) {
	write := func(name string, label func(n, item int) int) string {
		text := []byte("label,size,user,item\n")
		for n := range 2000 {
			text = fmt.Appendf(text, "%d,0.5,%s%d,%d\n", label(n, n%20), name, n/20, n%20)
		}
		file := filepath.Join(t.TempDir(), name+".csv")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	usual := func(_, item int) int { return item % 2 }
	monday, tuesday := write("monday", usual), write("tuesday", usual)
	inverted := write("inverted", func(_, item int) int { return 1 - item%2 })
	scrambled := write("scrambled", func(n, _ int) int { return n / 20 % 2 })
	rare := write("rare", func(_, item int) int { return item / 19 })
	onVolume(t, *first, func(string) []string { return []string{monday} }, func(ctx context.Context, v *volume) {
		plain := v.change
		v.change = func(j *job.Job) {
			plain(j)
			j.Spec.Gate, j.Spec.Data.Holdout = nil, &job.Holdout{Test: 0.3}
			j.Spec.Model, j.Spec.Train.Optimizer.LearningRate = model.Spec{Name: "lr"}, 0.1
		}
		for night, c := range [][2]string{{monday, "000001"}, {inverted, "the current model's AUC on the new test split"}, {rare, "its label rate is"}, {tuesday, "000002"}} {
			if got := v.apply(ctx, appliedJob{name: fmt.Sprint("night-", night), file: c[0]}); !strings.Contains(got, c[1]) {
				v.wrong.Errorf("%s: %s; want %s", c[0], got, c[1])
			}
		}
		judged := v.change
		for name, c := range map[string]struct {
			file, want string
			change     func(*job.Spec)
		}{
			"scrambled": {scrambled, "no better than guessing", func(s *job.Spec) { s.Data.Holdout = nil }},
			"unrelated": {monday, "it predicts other labels", func(s *job.Spec) {
				s.Data.Rules = job.RulesDefault
				s.Data.Tasks = []job.Task{{Name: "label", Type: "regression"}}
			}},
		} {
			v.change = func(j *job.Job) {
				judged(j)
				c.change(&j.Spec)
			}
			if got := v.apply(ctx, appliedJob{name: name, file: c.file}); !strings.Contains(got, c.want) {
				v.wrong.Errorf("%s: %s; want %s", name, got, c.want)
			}
		}
		v.change = func(j *job.Job) {
			judged(j)
			j.Spec.Gate = &job.Gate{Enabled: new(false)}
		}
		v.apply(ctx, appliedJob{name: "unjudged", file: inverted})
		for model, warned := range map[string]bool{"000002": false, "000003": true} {
			r, err := report.Read(ctx, filepath.Join(v.models, model, report.ResultFile))
			v.must(err)
			if slices.Contains(r.Warnings, report.Unjudged+", because spec.gate.enabled is false") != warned {
				v.wrong.Errorf("model %s has the warnings %q", model, r.Warnings)
			}
		}
	})
}

// TestOutagesInEveryPhase: the volume goes away for two minutes, also while the job is resharded.
func TestOutagesInEveryPhase(t *testing.T) {
	tier.CI(t)
	days := writeFollowed(t)
	onVolume(t, *first, func(string) []string { return days[:1] }, func(ctx context.Context, v *volume) {
		plain := v.change
		v.change = func(j *job.Job) {
			plain(j)
			j.Spec.Data.Valid, j.Spec.Train.BatchSize, j.Spec.Train.Epochs, j.Spec.Train.RestoreBest = days[1:2], 16, 2, true
		}
		want := v.trainJob(ctx, "calm", nil, func() {}).GetModelHash()
		resharding := func(state proto.Resharding_State) func(*proto.JobStatus) bool {
			return func(s *proto.JobStatus) bool {
				return s.GetResharding() != nil && s.GetResharding().GetState() == state
			}
		}
		phase := func(p proto.Phase) func(*proto.JobStatus) bool {
			return func(s *proto.JobStatus) bool { return s.GetPhase() == p }
		}
		for i, begins := range []func(*proto.JobStatus) bool{phase(proto.Phase_PHASE_STARTING), phase(proto.Phase_PHASE_TRAINING), phase(proto.Phase_PHASE_EVALUATING),
			resharding(proto.Resharding_STATE_WANTED), resharding(proto.Resharding_STATE_FORMING), resharding(proto.Resharding_STATE_DONE)} {
			name, met := fmt.Sprint("outage", i), false
			s := v.trainJob(ctx, name, nil, func() {
				_, err := v.ctl.Reshard(ctx, name, 2)
				v.must(err)
				for end := time.Now().Add(time.Minute); !met && time.Now().Before(end); <-time.After(time.Millisecond) {
					s, err := v.ctl.Status(ctx, name)
					met = err == nil && begins(s)
					v.down.Store(met)
				}
				<-time.After(2 * time.Minute)
				v.down.Store(false)
			})
			if !met || s.GetModelHash() != want {
				v.wrong.Errorf("%s (met: %v): the model is %q, want %s: %s", name, met, s.GetModelHash(), want, s.GetError())
			}
		}
	})
}
