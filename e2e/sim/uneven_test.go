package sim

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker"
	"github.com/fathom-train/fathom/worker/dataset"
)

// laneTime is what a lane takes on a sound machine, give or take a tenth.
const laneTime = 50 * time.Millisecond

// fleet is a cluster of three servers with a job for it. The model is tiny but real, and its lanes take simulated time.
type fleet struct{ workers, lanes, steps int }

// lastingFault is one that is never lifted, with what the job must achieve under it.
type lastingFault struct {
	name string
	// before is called before the processes start, and during at the step faultStep. Both may be nil.
	before func(*uneven)
	during func(u *uneven, leader string)
	// speed is the least share of the healthy one from the fault on, and pause the longest time between two steps.
	speed float64
	pause time.Duration
	// says is a pattern that the status must match at some time. LEADER stands for that server. Without it, no node may be named.
	says string
}

const faultStep = 15

// uneven is a fleet at work.
type uneven struct {
	*cluster
	t    *testing.T
	over context.Context

	mu    sync.Mutex
	slow  map[string]float64 // by which factor
	began map[uint64]time.Time
}

func (u *uneven) slowDown(by float64, workers ...int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, i := range workers {
		u.slow[fmt.Sprint("worker-", i)] = by
	}
}

// wait reports whether the job goes on after some time.
func (u *uneven) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-u.over.Done():
		return false
	}
}

// terminate ends a process as SIGTERM does.
func (u *uneven) terminate(n *node) {
	p := n.proc
	p.cancel()
	<-p.done
	u.kill(n, false)
}

// processor is the trainer.StandIn of a worker.
type processor struct {
	*uneven
	name string
}

func (processor) Load(*dataset.Batch, uint64, int) {}
func (processor) Trains()                          {}

func (p processor) Compute(step uint64, lane int) {
	p.mu.Lock()
	if p.began[step].IsZero() {
		p.began[step] = time.Now()
	}
	by := cmp.Or(p.slow[p.name], 1)
	p.mu.Unlock()
	noise := 0.1 * (rand.New(rand.NewPCG(uint64(lane), step)).ExpFloat64() - 1)
	p.wait(duration(by * (1 + noise) * laneTime.Seconds()).Round(tick))
}

// endurance is how a job has fared from a fault on.
type endurance struct {
	hash        string
	step, pause time.Duration
}

// endure trains the fleet's job under a fault, and checks what the status says.
func (f fleet) endure(t *testing.T, fault lastingFault) (e endurance) {
	dir := t.TempDir()
	rng := rand.New(rand.NewPCG(3, 3))
	text := []byte("label,user,item\n")
	for range 2 * f.lanes * f.steps {
		text = fmt.Appendf(text, "%d,u%d,i%d\n", rng.IntN(2), rng.IntN(20), rng.IntN(10))
	}
	must(t, os.WriteFile(filepath.Join(dir, "train.csv"), text, 0o600))
	synctest.Test(t, func(t *testing.T) {
		over, end := context.WithCancel(t.Context())
		u := f.start(t, over, dir, fault.before)
		var faults sync.WaitGroup
		defer u.stop()
		defer faults.Wait()
		defer end()
		ctl, err := u.control()
		must(t, err)
		defer ctl.Close()
		time.Sleep(time.Second) // all have joined
		name, err := ctl.Submit(t.Context(), u.small(3))
		must(t, err)
		var said []string
		until := func(step uint64) *proto.JobStatus {
			return u.await(ctl, name, 5*time.Minute, func(s *proto.JobStatus) bool {
				said = slices.Compact(append(said, s.GetDetail()))
				return s.GetStep() >= step
			})
		}
		until(faultStep)
		groups, err := ctl.Groups(t.Context(), name)
		must(t, err)
		leader := groups.GetShards()[0].GetLeader()
		since := time.Now()
		if fault.during != nil {
			faults.Go(func() { fault.during(u, leader) })
		}
		last := until(math.MaxUint64)
		if last.GetPhase() != proto.Phase_PHASE_DONE {
			t.Fatalf("the job is in %s at step %d: %s", last.GetPhase(), last.GetStep(), last.GetDetail())
		}
		e = u.measure(since)
		e.hash = last.GetModelHash()
		pattern := regexp.MustCompile(cmp.Or(strings.ReplaceAll(fault.says, "LEADER", leader), `(worker|ps)-\d`))
		if slices.ContainsFunc(said, pattern.MatchString) != (fault.says != "") {
			t.Errorf("want %q in the status, which has said:\n%s", fault.says, strings.Join(said, "\n"))
		}
		for _, found := range u.wrong.all() {
			t.Error(found)
		}
	})
	return e
}

func (f fleet) start(t *testing.T, over context.Context, dir string, before func(*uneven)) *uneven {
	u := &uneven{t: t, over: over, slow: map[string]float64{}, began: map[uint64]time.Time{}}
	m := &timing{scenario: typical(), lanes: f.workers, free: map[resource]time.Time{}}
	m.Shrink = 1
	rng := rand.New(&lockedSource{src: rand.NewPCG(1, 1)})
	newCluster(&verdict{}, rng, dir, logOf(t), newTruth(), schedule{size: size{servers: 3, workers: f.workers, replicas: 3}}, func(c *cluster) {
		u.cluster = c
		c.timing = m
		c.net.timing = m
		c.replaceAfter = 10 * time.Second
		c.worker = func(cfg *worker.Config) {
			cfg.StandIn = processor{u, cfg.Node}
			cfg.Registerer = prometheus.NewRegistry()
		}
		c.change = func(j *job.Job) {
			j.Spec.Data = job.Data{Root: dir, Format: "csv", Train: []string{"train.csv"}, Fields: []job.Field{{Name: "user"}, {Name: "item"}}}
			j.Spec.Train = job.Train{Epochs: 1, BatchSize: 2 * f.lanes, Lanes: f.lanes, PipelineDepth: new(2)}
		}
		if before != nil {
			before(u)
		}
	})
	return u
}

// measure returns the mean and the longest time between the steps that have begun since a moment.
func (u *uneven) measure(since time.Time) (e endurance) {
	u.mu.Lock()
	defer u.mu.Unlock()
	at := slices.SortedFunc(maps.Values(u.began), time.Time.Compare)
	at = at[slices.IndexFunc(at, since.Before)-1:]
	for i := range at[1:] {
		e.pause = max(e.pause, at[i+1].Sub(at[i]))
	}
	e.step = at[len(at)-1].Sub(at[0]) / time.Duration(len(at)-1)
	return e
}

// check compares the job under each fault with the healthy one.
func (f fleet) check(t *testing.T, faults []lastingFault) {
	healthy := f.endure(t, lastingFault{})
	ideal := laneTime * time.Duration((f.lanes+f.workers-1)/f.workers)
	t.Logf("a healthy step takes %s, and its lanes %s", healthy.step, ideal)
	if healthy.step > ideal*105/100 {
		t.Error("the healthy cluster is too slow")
	}
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			got := f.endure(t, fault)
			speed := float64(healthy.step) / float64(got.step)
			t.Logf("speed %.1f%%, longest pause %.2f s", 100*speed, got.pause.Seconds())
			if got.hash != healthy.hash {
				t.Errorf("the hash is %s, want %s", got.hash, healthy.hash)
			}
			if speed < fault.speed || got.pause > fault.pause {
				t.Errorf("want a speed of %.0f%% and no pause over %s", 100*fault.speed, fault.pause)
			}
		})
	}
}
