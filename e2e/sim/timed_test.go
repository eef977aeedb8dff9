package sim

import (
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"math"
	"math/bits"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
)

var timedScenario = flag.String("sim.timed", "", `print the time of a step in a scenario, such as '{"Workers": 16, "Set": "train.pipeline_depth=1"}'`)

// scenario is the example job criteo-terabyte on some cluster.
type scenario struct {
	Workers, Servers, Shards int
	Records                  int64  // of the training split, which the defaults follow from
	Set                      string // settings below spec
	cost.Machines
	// Jitter is the standard deviation of a worker's time for a step, as a share of it. One worker always takes Slowest times as long.
	Jitter, Slowest float64
	// Shrink leaves only one in so many rows and dense weights, and makes each cost as much as all of them. That saves real time.
	Shrink int
	Steps  int // that are measured, at least
}

func typical() scenario {
	return scenario{Workers: 64, Servers: 32, Shards: 32, Records: 4_200_000_000, Jitter: 0.1, Slowest: 1, Shrink: 16, Steps: 6,
		Cores: 16, Link: 1.15e9, Disk: 500e6, RoundTrip: 0.2e-3}
}

// stepTime is the outcome of a scenario, for steps of the job's full batch.
type stepTime struct {
	Batch, Lanes         int
	Bound                string
	Simulated, Estimated float64 // seconds
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s scenario) job(t *testing.T) *job.Job {
	text, err := os.ReadFile("../../deploy/jobs/criteo-terabyte.yaml")
	must(t, err)
	var sets []string
	for set := range strings.FieldsSeq(fmt.Sprintf("cluster.ps=%d cluster.workers=%d %s", s.Servers, s.Workers, s.Set)) {
		sets = append(sets, "spec."+set)
	}
	j, err := job.Parse("job.yaml", text, sets)
	must(t, err)
	return j.ForRows(s.Records)
}

// run trains a few steps with the real coordinator, servers and workers.
func (s scenario) run(t *testing.T) stepTime {
	full := s.job(t)
	train := full.Spec.Train
	estimate, err := cost.StepOf(full, s.Machines, s.Workers, s.Servers, s.Shards)
	must(t, err)
	lanes := min(s.Workers, train.Lanes)
	if each := train.Lanes / lanes; each*lanes != train.Lanes || bits.OnesCount(uint(each*s.Shrink)) != 1 {
		t.Fatalf("Shrink and a worker's share of the %d lanes must be powers of two", train.Lanes)
	}
	m := &timing{scenario: s, records: train.BatchSize / lanes, step: estimate, lanes: lanes,
		free: map[resource]time.Time{}, began: map[uint64][]time.Time{}}
	// Steps come in bursts of as many as are under way at once. The first burst finds all queues empty.
	burst := 1 + full.Depth()
	from := burst + 2
	to := from + burst*((s.Steps+burst-1)/burst)

	dir := t.TempDir()
	header, fields := "label", []job.Field(nil)
	for _, f := range full.Spec.Data.Fields {
		header, fields = header+","+f.Name, append(fields, job.Field{Name: f.Name})
	}
	values := strings.Repeat(",1", len(fields)) + "\n"
	must(t, os.WriteFile(filepath.Join(dir, "train.csv"), []byte(header+"\n"+strings.Repeat("0"+values+"1"+values, (to+1)*lanes)), 0o600))
	synctest.Test(t, func(t *testing.T) {
		v, z := &verdict{}, size{servers: s.Servers, workers: s.Workers, replicas: full.Spec.Cluster.Replicas}
		c := newCluster(v, rand.New(&lockedSource{src: rand.NewPCG(1, 1)}), dir, slog.New(slog.DiscardHandler), newTruth(), schedule{size: z},
			func(c *cluster) {
				c.timing, c.net.timing = m, m
				c.relays.Store(estimate.Relayed)
			})
		defer c.stop()
		c.change = func(j *job.Job) {
			j.Spec.Data = job.Data{Root: dir, Format: "csv", Train: []string{"train.csv"}, Fields: fields}
			j.Spec.Model.EmbeddingDim, j.Spec.Model.Hidden = full.Spec.Model.EmbeddingDim, slices.Clone(full.Spec.Model.Hidden)
			for i := 0; i < len(j.Spec.Model.Hidden); i += 2 { // every matrix has one side in such a layer
				j.Spec.Model.Hidden[i] /= s.Shrink
			}
			j.Spec.Train = job.Train{Epochs: 1, BatchSize: 2 * lanes, Lanes: lanes, PipelineDepth: train.PipelineDepth, Transfer: train.Transfer}
			j.Spec.Train.Optimizer.Name, j.Spec.Train.Optimizer.LearningRate = "sgd", 0.01 // its cost is simulated
		}
		ctl, err := c.control()
		must(t, err)
		defer ctl.Close()
		name, err := ctl.Submit(t.Context(), c.small(s.Shards))
		must(t, err)
		status := c.await(ctl, name, progressLimit, func(*proto.JobStatus) bool { return false })
		if found := v.all(); status.GetPhase() != proto.Phase_PHASE_DONE || len(found) > 0 {
			t.Fatalf("the job is in %s at step %d: %s %s %v", status.GetPhase(), status.GetStep(), status.GetDetail(), status.GetError(), found)
		}
	})
	took := m.began[uint64(to)][lanes-1].Sub(m.began[uint64(from)][lanes-1])
	return stepTime{train.BatchSize, train.Lanes, estimate.Bound, took.Seconds() / float64(to-from), estimate.Seconds}
}

func within(share, a, b float64) bool { return math.Max(a, b) <= (1+share)*math.Min(a, b) }

// TestTimed compares the estimate of `fathom job explain` with simulated steps, or prints both for -sim.timed.
func TestTimed(t *testing.T) {
	tier.CI(t)
	if *timedScenario != "" {
		s, d := typical(), json.NewDecoder(strings.NewReader(*timedScenario))
		d.DisallowUnknownFields()
		must(t, d.Decode(&s))
		must(t, json.NewEncoder(os.Stdout).Encode(s.run(t)))
		return
	}
	for bound, change := range map[string]func(*scenario){
		"the workers' processors": func(s *scenario) { s.Cores, s.ServerCores = 2, 16 },
		"the servers' processors": func(s *scenario) { s.ServerCores = 1 },
		"the servers' disks": func(s *scenario) {
			s.Disk = 50e6
			s.Steps = 30 // enough for the coordinator to blame one of the equal disks, which would cost seconds
		},
		"the time from pull to update": func(s *scenario) {
			s.Set += " train.pipeline_depth=0"
			s.Link = 200e6
		},
	} {
		s := typical()
		s.Workers, s.Servers, s.Shards, s.Set = 8, 4, 4, "train.batch_size=16384"
		change(&s)
		if got := s.run(t); got.Bound != bound || !within(0.25, got.Simulated, got.Estimated) {
			t.Errorf("bound by %s: %+v", bound, got)
		}
	}
}

// The times are those of real processes on links of 1 MB/s, from TestTheCostModelPredictsSlowNetworks in e2e/scale.
func TestTimedStepsAreThoseOfRealProcesses(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		workers, replicas, batch, hidden, depth int
		seconds                                 float64
	}{
		{1, 1, 512, 128, 1, 0.94}, {3, 1, 512, 128, 1, 1.31}, {4, 1, 512, 128, 1, 1.72}, {8, 1, 512, 128, 1, 2.15},
		{8, 3, 512, 128, 1, 3.39}, {8, 3, 512, 128, 0, 4.14}, {8, 3, 4096, 32, 1, 3.78},
	} {
		got := scenario{Workers: c.workers, Servers: 4, Shards: 4, Records: 1 << 20, Slowest: 1, Shrink: 1, Steps: 16,
			Cores: 1, Link: 1e6 * 1448 / 1514, Disk: 100e6, RoundTrip: 0.2e-3,
			Set: fmt.Sprintf("train.lanes=%d cluster.replicas=%d train.batch_size=%d model.hidden=[%d] train.pipeline_depth=%d",
				c.workers, c.replicas, c.batch, c.hidden, c.depth)}.run(t)
		t.Logf("%+v: simulated %.2f s, estimated %.2f s", c, got.Simulated, got.Estimated)
		if !within(0.4, got.Simulated, c.seconds) || !within(0.4, got.Estimated, c.seconds) {
			t.Error("that is off by more than 40 %")
		}
	}
}
