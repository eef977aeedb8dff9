package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker"
	"github.com/fathom-train/fathom/worker/trained"
)

// teamFaults each last until they return.
var teamFaults = []func(v *volume){
	func(v *volume) {
		v.down.Store(true)
		time.Sleep(time.Duration(20+v.rng.IntN(30)) * time.Second)
		v.down.Store(false)
	},
	func(v *volume) { v.restart(coordinators) },
	func(v *volume) { v.restart(servers) },
	func(v *volume) { v.restart(v.size.names(roleWorker)) },
	func(v *volume) {
		v.lossy.Store(true)
		time.Sleep(10 * time.Second)
		v.lossy.Store(false)
	},
}

// A follower that keeps one model shares a cluster with jobs, of which some are wrong and one continues from that model. Files arrive
// during outages and kills. Every job must end with the hash of a calm run and a model that can be exported, or with its reason.
func TestSimulationOfATeam(t *testing.T) {
	tier.CI(t)
	days := writeFollowed(t)
	var calm []string
	for i := range 1 + max(3, seriesOf(t)/40) {
		seed := *first + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onVolume(t, seed, func(dir string) []string { return []string{filepath.Join(dir, "*.csv")} }, func(ctx context.Context, v *volume) {
				hashes := v.workAsATeam(ctx, days, calm != nil)
				if calm == nil {
					calm = hashes
				}
				if !slices.Equal(hashes, calm) {
					v.wrong.Errorf("the hashes are %v, want %v", hashes, calm)
				}
			}, standing)
		})
	}
}

// standing lets a cluster keep the models of its jobs. As in withTeam, calls are not compared with those of a single job.
func standing(c *cluster) {
	c.timing = &timing{scenario: typical(), lanes: 1, free: map[resource]time.Time{}}
	c.worker = func(cfg *worker.Config) { cfg.StandIn = nil }
	c.replaceAfter = 5 * time.Second
	c.configure = func(cfg *coordinator.Config) {
		cfg.CheckpointDir = filepath.Join(c.scratch, "kept")
	}
}

func (v *volume) workAsATeam(ctx context.Context, days []string, faulty bool) (hashes []string) {
	arrive := func(day int) {
		text, err := os.ReadFile(days[day])
		v.must(errors.Join(err, os.MkdirAll(v.dir, 0o700), os.WriteFile(filepath.Join(v.dir, filepath.Base(days[day])), text, 0o600)))
	}
	learns := func(files int) {
		if !v.watch(progressLimit, func() bool { return len(v.trained()) == files }) {
			state, err := v.ctl.Following(ctx)
			v.wrong.Errorf("the follower has the files %v, want %d: %v, %v", v.trained(), files, state, err)
		}
	}
	var names []string
	submit := func(name string, change func(*job.Spec)) {
		j, err := job.FromJSON(v.small(2))
		v.must(err)
		j.Metadata.Name = name
		j.Spec.Data.Train = days[4:5]
		j.Spec.Checkpoint = job.Checkpoint{Keep: j.Spec.Checkpoint.Keep}
		change(&j.Spec)
		_, err = v.ctl.Enqueue(ctx, &proto.SubmitRequest{Spec: j.JSON(), Keep: true})
		v.must(err)
		names = append(names, name)
	}
	arrive(0)
	_, err := v.ctl.Follow(ctx, &proto.FollowRequest{Begin: &proto.FollowJob{File: "job.json", Text: v.small(2), Models: v.models, Keep: 1}})
	v.must(err)
	learns(1)
	submit("warm", func(s *job.Spec) {
		s.From = &job.From{Model: v.models}
		s.Cluster.PS = 2 * v.size.servers // it waits for the spare one
	})
	submit("mistyped", func(s *job.Spec) { s.Data.Train = []string{"trian.csv"} })
	for day := 1; day <= 3; day++ {
		arrive(day)
		submit(fmt.Sprint("trial", day), func(s *job.Spec) { s.Train.Epochs = 3 * day })
		if faulty {
			time.Sleep(time.Duration(v.rng.IntN(6000)) * time.Millisecond)
			teamFaults[v.rng.IntN(len(teamFaults))](v)
			teamFaults[v.rng.IntN(day)](v)
		}
		learns(1 + day)
	}
	v.start(v.node(spareServer))
	for _, name := range names {
		s := v.await(v.ctl, name, progressLimit, func(s *proto.JobStatus) bool { return control.Ended(s.GetPhase()) })
		if name == "mistyped" && strings.Contains(s.GetError(), "trian.csv") {
			continue
		}
		if s.GetPhase() != proto.Phase_PHASE_DONE || len(s.GetCheckpoints()) == 0 {
			v.wrong.Errorf("job %s is %s without a kept model: %s", name, s.GetPhase(), s.GetDetail())
			continue
		}
		m, err := trained.FromCheckpoint(ctx, checkpointOf(s), filepath.Join(v.dir, "exported", name))
		if err != nil || m.StateHash != s.GetModelHash() {
			v.wrong.Errorf("the model of job %s cannot be exported: %v", name, err)
		}
		hashes = append(hashes, s.GetModelHash())
	}
	return append(hashes, v.seen[v.ancestry()[0]].hash)
}
