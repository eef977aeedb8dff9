package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/publish"
)

// These tests run the real exports and the real model store on a volume with faults. The exporter has a cache for the whole
// process, so they run one after the other.

// volume has the models and the checkpoints of a simulated cluster.
type volume struct {
	*cluster
	dir, models string
	// down fails every call. With lossy, some writes fail after they have happened.
	down, lossy atomic.Bool

	// What the tests know of the models does not come from the code under test.
	mu        sync.Mutex
	seen      map[string]published // by name
	withdrawn []string
	// damaged is when a file was last damaged or the volume was down.
	damaged time.Time
}

type published struct {
	hash, parent string
	files        []string
}

var currentVolume atomic.Pointer[volume]

func init() {
	checkpoint.Intercept = func(path string, writes bool, do func() error) error {
		v := currentVolume.Load()
		if v == nil || !strings.HasPrefix(path, v.dir) {
			return do()
		}
		// Calls take time, so that they interleave. But time stands still while somebody waits for a mutex, as for that of the list.
		if strings.HasPrefix(path, filepath.Join(v.dir, "models")) && filepath.Base(path) != "files.json" {
			<-time.After(time.Duration(v.rng.IntN(4000)) * time.Microsecond)
		}
		if !v.down.Load() {
			if err := do(); !writes || !v.lossy.Load() || v.rng.IntN(6) > 0 {
				return err
			}
		}
		return &fs.PathError{Op: "reach", Path: path, Err: syscall.EIO}
	}
}

// onVolume runs a test in a bubble, with a cluster whose jobs train on some files.
func onVolume(t *testing.T, seed uint64, files func(dir string) []string, test func(context.Context, *volume), changes ...func(*cluster)) {
	root, err := scratch()
	if err != nil {
		t.Fatal(err)
	}
	dir, wrong := filepath.Join(root, "volume"), &verdict{}
	defer os.RemoveAll(dir)
	defer slog.SetDefault(slog.Default())
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		if *logs {
			log = slog.New(slog.NewTextHandler(t.Output(), nil))
		}
		slog.SetDefault(log)
		known, v := newTruth(), &volume{dir: dir, models: filepath.Join(dir, "models"), seen: map[string]published{}}
		known.branches = true
		newCluster(wrong, rand.New(&lockedSource{src: rand.NewPCG(seed, 0xfa)}), filepath.Join(dir, "files"), log, known, schedule{}, func(c *cluster) {
			c.storage = func() follower.Storage { return publish.New(0, false) }
			c.remoteTasks = new(finish.Exporter).RunTask
			c.chainedRows, v.cluster = 1, c
			for _, change := range changes {
				change(c)
			}
			currentVolume.Store(v)
		})
		defer currentVolume.Store(nil)
		defer v.stop()
		v.change = func(j *job.Job) {
			j.Spec.Data.Train, j.Spec.Data.Valid, j.Spec.Data.Test = files(dir), nil, nil
			j.Spec.Train.Epochs, j.Spec.Train.BatchSize, j.Spec.Gate, j.Spec.Checkpoint.AtEnd = 1, 200, &job.Gate{Enabled: new(false)}, true
		}
		if v.ctl, err = v.control(); err != nil {
			t.Fatal(err)
		}
		defer v.ctl.Close()
		test(t.Context(), v)
	})
	for _, found := range wrong.all() {
		t.Error(found)
	}
}

func (v *volume) must(err error) {
	if err != nil {
		v.wrong.Errorf("%v", err)
	}
}

// ancestry returns the current model and its ancestors, as a reader finds them whom no fault affects.
func (v *volume) ancestry() (names []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	name, _ := os.Readlink(filepath.Join(v.models, artifact.NewestName)) // there may be none yet
	for range 100 {
		if instead, err := os.ReadFile(filepath.Join(v.models, artifact.WithdrawnDir, name)); err == nil {
			name = strings.TrimSpace(string(instead))
		}
	}
	folders, _ := filepath.Glob(filepath.Join(v.models, "0*"))
	for _, folder := range folders {
		if v.seen[filepath.Base(folder)].hash != "" {
			continue
		}
		if m, err := artifact.ReadManifest(folder); err == nil {
			j, err := job.FromJSON(m.Job)
			v.must(err)
			p := published{hash: m.StateHash, files: j.Spec.Data.Train}
			for other, o := range v.seen {
				if j.Spec.From != nil && o.hash == j.Spec.From.StateHash {
					p.parent = max(p.parent, other)
				}
			}
			v.seen[filepath.Base(folder)] = p
		}
	}
	for ; name != ""; name = v.seen[name].parent {
		if names = append(names, name); slices.Contains(v.withdrawn, name) {
			v.wrong.Errorf("the current model %s has the withdrawn ancestor %s", names[0], name)
			v.withdrawn = nil
		}
	}
	return names
}

// trained returns the names of the files that the current model has been trained on, sorted.
func (v *volume) trained() (files []string) {
	names := v.ancestry()
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, name := range names {
		for _, file := range v.seen[name].files {
			files = append(files, filepath.Base(file))
		}
	}
	slices.Sort(files)
	return files
}

func (v *volume) load(name string) error {
	a, err := artifact.Open(filepath.Join(v.models, name))
	if err != nil {
		return err
	}
	return a.Close()
}

// repairTime is how long a damaged model may stay the current one.
const repairTime = 150 * time.Second

// watch checks the current model for a while. One that was published well after the last damage must load at once.
func (v *volume) watch(lasts time.Duration, enough func() bool) bool {
	var last string
	for end := time.Now().Add(lasts); time.Now().Before(end); <-time.After(250 * time.Millisecond) {
		if names := v.ancestry(); len(names) > 0 {
			quiet := time.Since(v.damaged)
			if last != "" && names[0] > last && quiet > 2*time.Second || last != names[0] && quiet > repairTime {
				if err := v.load(names[0]); err != nil {
					v.wrong.Errorf("the current model cannot be loaded: %v", err)
				}
			}
			last = names[0]
		}
		if enough != nil && enough() {
			return true
		}
	}
	return false
}

// rollBack withdraws a model in favor of its parent, and tries until that is confirmed.
func (v *volume) rollBack(ctx context.Context, name, parent string) {
	for artifact.Withdraw(ctx, v.models, name, parent) != nil {
		<-time.After(time.Second)
	}
	v.log.Info("fault: a rollback", "model", name)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.withdrawn = append(v.withdrawn, name)
}

// spoil flips a bit of one of some files, or deletes it.
func (v *volume) spoil(pattern string) {
	files, _ := filepath.Glob(pattern)
	if len(files) == 0 {
		return
	}
	file := files[v.rng.IntN(len(files))]
	text, err := os.ReadFile(file)
	v.log.Info("fault: damage", "file", file)
	// A new file, because open models have mapped the old one.
	if v.damaged = time.Now(); err == nil && os.Remove(file) == nil && v.rng.IntN(2) == 0 {
		text[len(text)/2] ^= 1
		v.must(os.WriteFile(file, text, 0o600))
	}
}

func (v *volume) restart(names []string) {
	for _, name := range names {
		v.kill(v.node(name), false)
		v.start(v.node(name))
	}
}

// storeFaults each begin when a file has arrived.
var storeFaults = []struct {
	name string
	do   func(ctx context.Context, v *volume)
}{
	{"an outage", func(_ context.Context, v *volume) {
		v.watch(time.Duration(5000+v.rng.IntN(3000))*time.Millisecond, nil)
		v.down.Store(true)
		v.watch(70*time.Second, nil)
		v.down.Store(false)
	}},
	{"lost answers", func(_ context.Context, v *volume) {
		v.lossy.Store(true)
		v.watch(20*time.Second, nil)
		v.lossy.Store(false)
	}},
	{"a damaged model", func(_ context.Context, v *volume) { v.spoil(filepath.Join(v.models, "000002", "*.arrow")) }},
	{"a damaged checkpoint", func(_ context.Context, v *volume) {
		runs, _ := filepath.Glob(filepath.Join(v.checkpoints(), "*"))
		for _, run := range runs {
			v.spoil(filepath.Join(run, "*", "shard*"))
		}
		v.watch(3*time.Second, nil) // the follower may or may not notice before the servers lose their memory
		v.restart(servers)
	}},
	{"a rollback during an export", func(ctx context.Context, v *volume) {
		names := v.ancestry()
		trained := func() int {
			list, _ := os.ReadFile(filepath.Join(v.models, "files.json"))
			return strings.Count(string(list), `"trained"`)
		}
		before := trained()
		until(20*time.Second, func() bool { return trained() > before })
		<-time.After(time.Duration(v.rng.IntN(100)) * time.Millisecond)
		v.rollBack(ctx, names[0], names[1])
	}},
	{"a rollback of an ancestor", func(ctx context.Context, v *volume) {
		names := v.ancestry()
		v.rollBack(ctx, names[len(names)-2], names[len(names)-1])
	}},
	{"a lost coordinator", func(_ context.Context, v *volume) {
		v.watch(time.Duration(5000+v.rng.IntN(3000))*time.Millisecond, nil)
		v.restart(coordinators)
	}},
}

// TestAFollowerOutlivesItsStore: the current model loads and has no withdrawn ancestor, work resumes after each fault, and in
// the end every file has been trained on once.
func TestAFollowerOutlivesItsStore(t *testing.T) {
	tier.CI(t)
	days := writeFollowed(t)
	for i := range max(len(storeFaults), seriesOf(t)/40) {
		seed := *first + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			scheduleOf(t, seed) // for -sim.one
			onVolume(t, seed, func(dir string) []string { return []string{filepath.Join(dir, "*.csv")} }, func(ctx context.Context, v *volume) {
				v.must(os.MkdirAll(v.dir, 0o700))
				_, err := v.ctl.Follow(ctx, &proto.FollowRequest{Begin: &proto.FollowJob{File: "job.json", Text: v.small(shards), Models: v.models, Keep: 6}})
				v.must(err)
				var want []string
				for day, file := range days[:5] {
					text, err := os.ReadFile(file)
					want = append(want, filepath.Base(file))
					v.must(errors.Join(err, os.WriteFile(filepath.Join(v.dir, want[day]), text, 0o600)))
					fault := storeFaults[(int(seed)+day/4*int(3+seed/7))%len(storeFaults)]
					if day < 3 {
						fault.name = "no fault"
					} else {
						fault.do(ctx, v)
					}
					if !v.watch(progressLimit, func() bool {
						if strings.Contains(fault.name, "rollback") { // its files were sound after all
							_, _ = v.ctl.Follow(ctx, &proto.FollowRequest{Retry: []string{"*"}})
						}
						return slices.Equal(v.trained(), want)
					}) {
						state, err := v.ctl.Following(ctx)
						v.wrong.Errorf("after %s the model has the files %v, want %v: %v, %v", fault.name, v.trained(), want, state, err)
						return
					}
				}
				if seed%2 == 0 { // while no file arrives
					current := v.ancestry()[0]
					v.spoil(filepath.Join(v.models, current, "[^r]*")) // not the result or the report, without which it loads
					if !v.watch(repairTime, func() bool { return v.load(current) == nil }) {
						v.wrong.Errorf("the current model stays damaged: %v", v.load(current))
					}
				}
			})
		})
	}
}

// TestAJobWaitsForItsVolume: it goes away for two minutes as a warm start begins, or before its last checkpoint.
func TestAJobWaitsForItsVolume(t *testing.T) {
	days := writeFollowed(t)
	onVolume(t, *first, func(string) []string { return days[:1] }, func(ctx context.Context, v *volume) {
		first := v.trainJob(ctx, "first", nil, func() {})
		j, err := job.FromJSON(v.small(1))
		v.must(err)
		j.Spec.From = &job.From{Model: checkpointOf(first)}
		v.down.Store(true)
		if _, err := v.ctl.Submit(ctx, j.JSON()); status.Code(err) != codes.FailedPrecondition {
			v.wrong.Errorf("a warm start during an outage is refused with %v, which does not say that it may be tried again", err)
		}
		v.down.Store(false)
		want := v.trainJob(ctx, "calm", first, func() {}).GetModelHash()
		for _, phase := range []proto.Phase{proto.Phase_PHASE_STARTING, proto.Phase_PHASE_TRAINING} {
			name := fmt.Sprint("phase", int(phase))
			s := v.trainJob(ctx, name, first, func() {
				until(time.Minute, func() bool { s, err := v.ctl.Status(ctx, name); return err == nil && s.GetPhase() >= phase })
				v.down.Store(true)
				<-time.After(2 * time.Minute)
				v.down.Store(false)
			})
			if s.GetModelHash() != want || len(s.GetCheckpoints()) == 0 {
				v.wrong.Errorf("%v: the model is %q, want %s with a checkpoint: %s", phase, s.GetModelHash(), want, s.GetError())
			}
		}
	})
}

func checkpointOf(s *proto.JobStatus) string {
	return s.GetCheckpoints()[len(s.GetCheckpoints())-1].GetLocation()
}

// trainJob returns the last status of a job, which continues from another unless that is nil.
func (v *volume) trainJob(ctx context.Context, name string, from *proto.JobStatus, meanwhile func()) *proto.JobStatus {
	ctx, cancel := context.WithTimeout(ctx, 2*progressLimit)
	defer cancel()
	j, err := job.FromJSON(v.small(1))
	v.must(err)
	if j.Metadata.Name = name; from != nil {
		j.Spec.From = &job.From{Model: checkpointOf(from)}
	}
	_, err = v.ctl.Submit(ctx, j.JSON())
	meanwhile()
	v.must(errors.Join(err, v.ctl.Watch(ctx, name, func(*proto.JobStatus) error { return nil })))
	s, err := v.ctl.Status(ctx, name)
	v.must(err)
	return s
}

// TestOverlappingPublishers: of two jobs that continue from the current model, one is published and the other is told why not.
func TestOverlappingPublishers(t *testing.T) {
	tier.CI(t)
	days, day := writeFollowed(t), 0
	onVolume(t, *first, func(string) []string { return days[day+1 : day+2] }, func(ctx context.Context, v *volume) {
		var jobs [4]*proto.JobStatus
		for day = range jobs {
			jobs[day] = v.trainJob(ctx, fmt.Sprint("day", day), jobs[day/2], func() {})
		}
		publisher := publish.New(0, false)
		publish := func(s *proto.JobStatus) bool {
			for range 100 {
				if _, err := publisher.PublishJob(ctx, v.models, s, checkpointOf(s), follower.PublishOptions{}); err == nil || errors.As(err, new(follower.HeldBack)) {
					return err == nil
				} else if !errors.Is(err, syscall.EIO) {
					v.must(err)
					break
				}
			}
			return false
		}
		for round := range max(12, seriesOf(t)/10) {
			v.models, v.seen, v.withdrawn = filepath.Join(v.dir, fmt.Sprint("models", round)), map[string]published{}, nil
			if v.lossy.Store(round%2 == 1); !publish(jobs[0]) || !publish(jobs[1]) {
				v.wrong.Errorf("round %d: a job that overlaps with none is held back", round)
			}
			var all sync.WaitGroup
			var won [2]bool
			for i := range 2 + round%3/2 {
				all.Go(func() {
					if <-time.After(time.Duration(v.rng.IntN(1+i*i*40)) * time.Millisecond); i < 2 {
						won[i] = publish(jobs[2+i])
					} else {
						v.rollBack(ctx, "000002", "000001")
					}
					v.ancestry()
				})
			}
			all.Wait()
			current := v.ancestry()[0]
			v.must(v.load(current))
			if winner := slices.Index(won[:], true); won[0] && won[1] || round%3 < 2 && (winner < 0 || v.seen[current].hash != jobs[2+winner].GetModelHash()) {
				v.wrong.Errorf("round %d: published %v, and the current model is %s", round, won, current)
			}
		}
	})
}
