// Package sim runs the whole system in one process, on simulated time, network
// and disks: the real coordinators, parameter servers with raft and raft-wal,
// workers and their clients, under faults drawn from a seed. Whatever happens,
// every state of a shard that is ever seen, every answer to a pull and the
// trained model must be those of the undisturbed run, and replicas that apply the
// same index of their log must apply the same entry.
//
// A seed fixes the faults and their times. The order of goroutines stays free,
// so a failing seed is run many times to be seen again; the failure says how.
package sim

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

var (
	seeds  = flag.Int("sim.seeds", 0, "schedules to run (default 200 of TestSimulation, and some of every other series)")
	first  = flag.Uint64("sim.first", 1, "seed of the first schedule")
	repeat = flag.Int("sim.repeat", 1, "run every schedule so often")
	logs   = flag.Bool("sim.log", false, "print what every process logs")
	// one is enough where it is only asked whether any schedule fails.
	one = flag.Bool("sim.one", false, "skip the schedules behind one that failed")
)

// with is the kind of fault that -sim.with names; empty: none.
var with string

// failed is set when a schedule has failed.
var failed atomic.Bool

// scheduleOf returns the schedule of a seed for a parallel test, or skips the test.
func scheduleOf(t *testing.T, seed uint64) schedule {
	s := plan(seed)
	if with != "" && !s.has(with) {
		t.Skip("no fault of the kind ", with)
	}
	if *one && failed.Load() {
		t.Skip("another schedule has failed")
	}
	t.Cleanup(func() {
		if t.Failed() {
			failed.Store(true)
		}
	})
	return s
}

// progressLimit is how long, in simulated time, a job may take to end after the
// last fault.
const progressLimit = 3 * time.Minute

// lanes of every step, of which one worker can have two that belong together, shards of the
// tables, and steps of the job.
const lanes, shards, steps = 3, 2, 30

// scratch is a folder in memory if there is one.
var scratch = sync.OnceValues(func() (string, error) {
	if dir, err := os.MkdirTemp("/dev/shm", "fathom-sim-"); err == nil {
		return dir, nil
	}
	return os.MkdirTemp("", "fathom-sim-")
})

// samples are the files of the job's data, which cost less to read than synthetic
// data to make up: the workers open them in every run, and again after every kill.
var samples = sync.OnceValues(func() (dir string, err error) {
	if dir, err = scratch(); err != nil {
		return "", err
	}
	rng := rand.New(rand.NewPCG(3, 3))
	rows := map[string]int{"train.csv": 240, "valid.csv": 40, "test.csv": 40}
	for _, name := range slices.Sorted(maps.Keys(rows)) { // in order, so that a replay has the same data
		b := []byte("label,size,user,item\n")
		for range rows[name] {
			user, item := rng.IntN(40), rng.IntN(40)
			b = fmt.Appendf(b, "%d,%.2f,%d,%d\n", (user*item+rng.IntN(3))%2, rng.Float64(), user, item)
		}
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			return "", err
		}
	}
	return dir, nil
})

func TestMain(m *testing.M) {
	flag.Func("sim.with", "skip the schedules without a fault of this `kind`", func(kind string) error {
		err := checkKind(kind)
		if err == nil {
			with = kind
		}
		return err
	})
	flag.Parse()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // what is alive is little
	}
	code := m.Run()
	if dir, err := scratch(); err == nil {
		os.RemoveAll(dir)
	}
	os.Exit(code)
}

// small is the job of every run; c.change, unless nil, makes another one of it.
func (c *cluster) small(shards int) []byte {
	root, err := samples()
	if err != nil {
		panic(err)
	}
	j := job.Job{APIVersion: job.APIVersion, Kind: job.Kind, Metadata: job.Metadata{Name: "small"}, Spec: job.Spec{
		Defaults: job.DefaultsNone,
		Data: job.Data{Root: root, Format: "csv", Train: []string{"train.csv"}, Valid: []string{"valid.csv"}, Test: []string{"test.csv"},
			Fields: []job.Field{{Name: "size", Type: "numeric"}, {Name: "user"}, {Name: "item"}}},
		Model:      model.Spec{Name: "deepfm", EmbeddingDim: 2, Hidden: []int{3}},
		Train:      job.Train{Epochs: 2, BatchSize: 16, Lanes: lanes, Seed: 7},
		Cluster:    job.Cluster{Workers: c.size.workers, PS: c.size.servers, Replicas: c.size.copies(), Shards: shards},
		Checkpoint: job.Checkpoint{Dir: c.checkpoints()},
	}}
	if c.change != nil {
		c.change(&j)
	}
	j = j.WithDefaults()
	if err := j.Validate(); err != nil {
		panic(err)
	}
	return j.JSON()
}

// outcome is what a run left to look at.
type outcome struct {
	ops    []operation
	status *proto.JobStatus
	took   time.Duration // simulated
	lanes  int
	offered
}

// simulate runs the job under a schedule in a bubble and checks all that was
// seen against the known truth.
func simulate(t *testing.T, name string, random uint64, s schedule, known *truth, alter func(*cluster)) (o outcome) {
	t.Helper()
	o, found := trySimulate(t, name, random, s, known, alter)
	for _, f := range found {
		t.Error(f)
	}
	switch linearizable(o.ops, o.lanes, 10*time.Second) {
	case porcupine.Ok:
		seen.add(historyOk, 1)
	case porcupine.Unknown:
		seen.add(historyOpen, 1)
	case porcupine.Illegal:
		t.Error("the pulls and pushes could not have happened one after the other")
	}
	return o
}

// trySimulate is simulate for runs that are expected to fail: it returns what
// is wrong.
func trySimulate(t *testing.T, name string, random uint64, s schedule, known *truth, alter func(*cluster)) (o outcome, found []string) {
	root, err := scratch()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(root, name)
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(t *testing.T) {
		var to slog.Handler = slog.DiscardHandler
		if *logs {
			to = slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})
		}
		log := slog.New(counting{to})
		rng := rand.New(&lockedSource{src: rand.NewPCG(random, 0xfa)})
		v := &verdict{}
		c := newCluster(v, rng, filepath.Join(dir, "files"), log, known, s)
		if alter != nil {
			alter(c)
		}
		defer c.stop()
		o = c.train(s)
		found = v.all()
	})
	return o, found
}

// verdict collects what is wrong with a run.
type verdict struct {
	mu    sync.Mutex
	found []string
}

func (v *verdict) Errorf(format string, args ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.found = append(v.found, fmt.Sprintf(format, args...))
}

func (v *verdict) all() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.found
}

// train submits the job, lets the schedule happen, and waits for the end.
func (c *cluster) train(s schedule) (o outcome) {
	ctl, err := c.control()
	if err != nil {
		c.wrong.Errorf("%v", err)
		return o
	}
	defer ctl.Close()
	c.ctl = ctl
	begin := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	name, err := ctl.Submit(ctx, c.small(shards))
	cancel()
	if err != nil {
		c.wrong.Errorf("%v", err)
		return o
	}
	// Faults begin while the job starts, or once it trains.
	if len(s.faults) > 0 && s.faults[0].draw%4 != 0 {
		c.await(ctl, name, time.Minute, func(s *proto.JobStatus) bool { return s.GetStep() > 0 })
	}
	s.run(c)
	o.status = c.await(ctl, name, progressLimit, func(s *proto.JobStatus) bool { return control.Ended(s.GetPhase()) })
	o.took = time.Since(begin)
	if o.status.GetPhase() != proto.Phase_PHASE_DONE {
		c.wrong.Errorf("the job is in %s at step %d: %s", o.status.GetPhase(), o.status.GetStep(), o.status.GetDetail())
		return o
	}
	// Starting over would also hide a defect that loses acknowledged steps.
	if startedOver(o.status) && !c.majorityLost.Load() && c.replaceAfter == 0 {
		c.wrong.Errorf("the job has given up its shards, although no fault took a majority")
	}
	trained, err := job.FromJSON(o.status.GetSpec())
	if err != nil {
		c.wrong.Errorf("%v", err)
		return o
	}
	c.settle(o.status.GetStep(), trained.Spec.Cluster.Shards)
	c.calls.jobEnded()
	c.calls.mu.Lock()
	o.ops = c.calls.ops
	restored := maps.Clone(c.calls.restored)
	c.calls.mu.Unlock()
	for i := range o.ops { // groups that go on from another job or from a checkpoint count on from its steps
		op := &o.ops[i]
		op.step -= min(op.step, max(uint64(trained.Spec.Train.Optimizer.Since), restored[op.run]))
	}
	o.lanes, o.offered = trained.Spec.Train.Lanes, c.calls.offersSoFar()
	o.count(c.size)
	if made := c.checkpoint.Load(); made != nil {
		c.restore(made)
	}
	return o
}

// count adds the run to the census.
func (o *outcome) count(z size) {
	seen.add(runDone, 1)
	if z.servers == 5 {
		seen.add(runOfFive, 1)
	}
	pushers := map[string]bool{}
	seen.add(stepDone, int(o.status.GetStep()))
	seen.add(simulatedTime, int(o.took/time.Second))
	for _, op := range o.ops {
		switch {
		case op.ok && op.push:
			seen.add(pushDone, 1)
			pushers[op.client] = true
		case op.ok:
			seen.add(pullDone, 1)
		}
	}
	if len(pushers) >= 3 {
		seen.add(runOfThree, 1)
	}
}

// restore goes on from a checkpoint, in another number of shards, and wants the
// same model.
func (c *cluster) restore(from *proto.CheckpointInfo) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	name, err := c.ctl.Restore(ctx, c.small(shards+1), from.GetLocation())
	cancel()
	if err != nil {
		c.wrong.Errorf("restore the checkpoint of step %d: %v", from.GetStep(), err)
		return
	}
	s := c.await(c.ctl, name, progressLimit, func(s *proto.JobStatus) bool { return control.Ended(s.GetPhase()) })
	if s.GetPhase() != proto.Phase_PHASE_DONE || c.calls.ledger == nil && s.GetModelHash() != c.calls.truth.model {
		c.wrong.Errorf("the job from the checkpoint of step %d is in %s at step %d with the model %s, want %s: %s %s",
			from.GetStep(), s.GetPhase(), s.GetStep(), s.GetModelHash(), c.calls.truth.model, s.GetDetail(), s.GetError())
		return
	}
	seen.add(restored, 1)
}

// await watches the job until the condition holds, it ended, or time is up.
func (c *cluster) await(ctl *control.Control, name string, limit time.Duration, holds func(*proto.JobStatus) bool) (last *proto.JobStatus) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for ctx.Err() == nil {
		_ = ctl.Watch(ctx, name, func(s *proto.JobStatus) error {
			if last = s; holds(s) || control.Ended(s.GetPhase()) {
				cancel()
			}
			return nil
		}) // an error is of a coordinator that is down for long: ask again
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
	return last
}

// settle waits until every replica in service has the last version; their
// states are checked as they are reported.
func (c *cluster) settle(version uint64, shards int) {
	const limit = 30 * time.Second
	begin := time.Now()
	for {
		behind := ""
		served := map[uint32]int{}
		for k, g := range c.calls.replicas(version) {
			switch {
			case g.GetLost():
				continue // it stays out of service
			case g.GetError() != "" || g.GetVersion() != version:
				behind = fmt.Sprintf("shard %d on %s is at version %d, want %d (%s)", k.shard, k.node, g.GetVersion(), version, g.GetError())
			default:
				served[k.shard]++
			}
		}
		if behind == "" && 2*min(served[0], served[uint32(shards-1)]) > c.size.copies() {
			return
		}
		if time.Since(begin) > limit {
			c.wrong.Errorf("not settled %v after the end: %s; %v\n%s", limit, behind, served, lastReports(c.calls.replicas(version)))
			return
		}
		<-time.After(100 * time.Millisecond)
	}
}

// lastReports shows who leads and who is a member. A replay may take another course, so a failure must tell that itself.
func lastReports(replicas map[replicaKey]*proto.GroupReport) string {
	var lines []string
	for k, g := range replicas {
		lines = append(lines, fmt.Sprintf("shard %d on %s: %v", k.shard, k.node, g))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// lockedSource is a source of random numbers for several goroutines.
type lockedSource struct {
	mu  sync.Mutex
	src rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.src.Uint64()
}

func baseline(t *testing.T, alter func(*cluster)) *truth {
	t.Helper()
	known := newTruth()
	o := simulate(t, "undisturbed", 0, schedule{}, known, alter)
	known.model = o.status.GetModelHash()
	if t.Failed() || known.model == "" || o.status.GetStep() != steps {
		t.Fatalf("the undisturbed run: %v", o.status)
	}
	t.Logf("undisturbed: model %s after %d steps, %d calls, %v of simulated time", known.model, o.status.GetStep(), len(o.ops), o.took)
	return known
}

// usualSchedules is the length of the main series. TestDefectsAreFound shows that it is enough.
const usualSchedules = 200

// seriesOf is the number of schedules of which each of the other series runs its share.
func seriesOf(t *testing.T) int {
	t.Helper()
	return cmp.Or(*seeds, 20)
}

// Fault K05: a follower dies before or after its log is synced.
// Fault K23: anything dies, all the time.
// Fault M03: messages are late.
// Fault M06: a push arrives after its sender gave up.
// Fault R09: thousands of elections, as on a busy machine.
func TestSimulation(t *testing.T) {
	usual := usualSchedules
	if testing.Short() {
		usual = 10
	}
	series(t, cmp.Or(*seeds, usual), nil)
}

// TestSimulationOfDriftingIds: which rows there are follows from the steps alone, so it is the same
// whatever happens.
func TestSimulationOfDriftingIds(t *testing.T) {
	tier.CI(t)
	series(t, max(1, seriesOf(t)/4), func(c *cluster) {
		c.change = func(j *job.Job) { j.Spec.Embedding.MinCount, j.Spec.Embedding.ExpireSteps = 3, 4 }
	})
}

// TestSimulationOfMissedSteps: rows cross their missed steps in closed form, and are the same whoever has read them when.
func TestSimulationOfMissedSteps(t *testing.T) {
	tier.CI(t)
	series(t, max(1, seriesOf(t)/4), func(c *cluster) {
		c.change = func(j *job.Job) {
			train := &j.Spec.Train
			train.Optimizer = optim.Config{Name: optim.Adam, Version: 2, LearningRate: 0.02, WeightDecay: 0.01, EveryRow: true, AverageSteps: 5}
			train.AverageWeights, train.StatePrecision, j.Spec.Embedding.MinCount = true, "bf16", 2
		}
	})
}

// series runs so many schedules with the cluster that alter, unless nil, has changed.
func series(t *testing.T, n int, alter func(*cluster)) {
	known := baseline(t, alter)
	began := time.Now()
	t.Cleanup(func() { summary(t, began, n) }) // when the parallel runs have ended
	for i := range uint64(n) {
		seed := *first + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := scheduleOf(t, seed)
			defer func() {
				seen.add(runEnded, 1)
				progress(began, n)
				if t.Failed() {
					t.Logf("%v\nreplay: go test ./e2e/sim -run %s$ -sim.first=%d -sim.seeds=1 -sim.repeat=20 -sim.log -v", s, t.Name()[:strings.Index(t.Name(), "/")], seed)
				}
			}()
			for k := range *repeat {
				o := simulate(t, fmt.Sprint("seed-", seed, "-"), seed<<16+uint64(k), s, known, alter)
				if got := o.status.GetModelHash(); got != known.model {
					t.Errorf("model hash %q, want that of the undisturbed run, %q", got, known.model)
				}
			}
		})
	}
}
