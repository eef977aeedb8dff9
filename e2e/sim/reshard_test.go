package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// reshard asks for one or two shards more than the job began with.
func (c *cluster) reshard(rng *rand.Rand) {
	to := shards + 1 + int(c.reshardings.Add(rng.Int64N(4))%2)
	c.ask(func(ctx context.Context) error { _, err := c.ctl.Reshard(ctx, "", to); return err }, reshardAsked)
}

// withReshardings lets the faults of a schedule happen while the job is resharded: a wish comes shortly before the first
// one, and another somewhere among them.
func withReshardings(s schedule, seed uint64) schedule {
	rng := rand.New(rand.NewPCG(seed, 0x5a4d))
	for i := range s.faults {
		s.faults[i].after /= 2
	}
	for _, at := range []int{rng.IntN(len(s.faults) + 1), 0} {
		s.faults = slices.Insert(s.faults, at, fault{kind: "reshard", draw: rng.Uint64() | 1, after: time.Duration(rng.IntN(100)) * time.Millisecond})
	}
	return s
}

// TestReshardingUnderFaults: whatever fails while shards are cut anew, every shard of every cut has the states of an
// undisturbed run with that many shards, and the model is the same.
func TestReshardingUnderFaults(t *testing.T) {
	tier.CI(t)
	for name, change := range map[string]func(*job.Job){
		"usual":           func(*job.Job) {},
		"no pipeline":     func(j *job.Job) { j.Spec.Train.PipelineDepth, j.Spec.Train.ClipNorm = new(0), 0.1 },
		"training budget": func(j *job.Job) { j.Spec.Budget.Training = "200KB" },
		"deep pipeline, drifting ids": func(j *job.Job) {
			j.Spec.Train.PipelineDepth, j.Spec.Embedding.MinCount, j.Spec.Embedding.ExpireSteps = new(3), 3, 4
		},
	} {
		t.Run(name, func(t *testing.T) {
			alter := func(c *cluster) { c.change = change }
			known := baseline(t, alter)
			for more := 1; more < 3; more++ {
				simulate(t, "more-shards", 0, schedule{}, known, func(c *cluster) {
					c.change = func(j *job.Job) { change(j); j.Spec.Cluster.Shards += more }
				})
			}
			calm := simulate(t, "calm", 0, schedule{faults: []fault{{kind: "reshard", draw: 1}}}, known, alter).status
			if r := calm.GetResharding(); r.GetState() != proto.Resharding_STATE_DONE || r.GetStep() == 0 || calm.GetModelHash() != known.model {
				t.Fatalf("without faults: model %s, want %s; resharding: %v", calm.GetModelHash(), known.model, r)
			}
			for i := range uint64(max(1, seriesOf(t)/10)) {
				seed := *first + i + 1000*uint64(len(name))
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					t.Parallel()
					s := withReshardings(plan(seed), seed)
					o := simulate(t, fmt.Sprint("reshard-", seed, "-"), seed, s, known, alter)
					if got := o.status.GetModelHash(); t.Failed() || got != known.model {
						t.Errorf("model hash %q, want %q\n%v", got, known.model, s)
					}
					t.Logf("resharding: %v", o.status.GetResharding())
				})
			}
		})
	}
}

// A search is resharded while it trains its supernet. A wish during the search itself waits for the winner's training.
func TestReshardingInASearch(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	run := func(wishes bool) (s *proto.JobStatus) {
		o, found := trySimulate(t, "search", 0, schedule{}, newTruth(), func(c *cluster) {
			c.change = func(j *job.Job) {
				j.Spec.Search = &job.Search{Strategy: "evolution", Generations: 2, Population: 4, Budget: strategy.Budget{Fraction: 0.7}}
				j.Spec.Train.RestoreBest = true
			}
			if wishes {
				c.ghosts.Go(func() {
					ctl, err := c.control()
					if err != nil {
						c.wrong.Errorf("%v", err)
						return
					}
					defer ctl.Close()
					for i, phase := range []proto.Phase{proto.Phase_PHASE_TRAINING, proto.Phase_PHASE_SEARCHING} {
						c.await(ctl, "small", time.Minute, func(s *proto.JobStatus) bool { return s.GetPhase() == phase })
						if _, err := ctl.Reshard(context.Background(), "", shards+1+i); err != nil {
							c.wrong.Errorf("%v", err)
						}
					}
				})
			}
		})
		for _, f := range found {
			if !strings.HasPrefix(f, "not settled") { // the best model is not that of the last step
				t.Error(f)
			}
		}
		return o.status
	}
	want, got := run(false), run(true)
	r := got.GetResharding()
	if got.GetModelHash() != want.GetModelHash() || r.GetState() != proto.Resharding_STATE_DONE || r.GetFrom() != shards+1 || r.GetStep() <= got.GetFirstStep() {
		t.Errorf("model %s, want %s; resharding %v, and the winner is trained from step %d", got.GetModelHash(), want.GetModelHash(), r, got.GetFirstStep())
	}
}

// A job of a chain is resharded from an incremental checkpoint, and the later jobs go on in its shards.
func TestReshardingInAChain(t *testing.T) {
	tier.CI(t)
	files := writeFollowed(t)
	moreSteps := func(j *job.Job) { j.Spec.Train.BatchSize, j.Spec.Embedding.ExpireSteps = 8, 108 }
	want := follow(t, files, 0, schedule{}, newTruth(), 1, moreSteps)
	before := seen.of(resharded)
	for i := range uint64(max(2, seriesOf(t)/20)) {
		seed := *first + i
		s := plan(seed)
		// One wish after the other, so that some meet a job that trains.
		var faults []fault
		for k := range 30 {
			faults = append(faults, fault{kind: "reshard", draw: seed<<8 + uint64(k), after: 150 * time.Millisecond})
			if k%4 == 3 && k/4 < len(s.faults) && i > 0 {
				faults = append(faults, s.faults[k/4])
			}
		}
		s.faults = faults
		if got := follow(t, files, seed, s, newTruth(), 1, moreSteps); !slices.Equal(got, want) {
			t.Errorf("models %v, want %v\n%v", got, want, s)
		}
	}
	if seen.of(resharded) == before {
		t.Error("no job was resharded while it trained")
	}
}
