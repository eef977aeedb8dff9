package sim

import (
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

// loseMajority ends most servers at once. Either they come back with empty disks, or a new one joins and they return with their
// old replicas long after the job has given them up.
func (c *cluster) loseMajority(rng *rand.Rand) {
	c.majorityLost.Store(true)
	names := c.size.names(rolePS)[:c.size.servers/2+1]
	for _, name := range names {
		c.kill(c.node(name), true)
	}
	if rng.IntN(2) == 0 {
		c.join(c.node(spareServer), nodeAdded)
		<-time.After(2 * time.Minute)
	} else {
		for _, name := range names {
			n := c.node(name)
			n.mu.Lock()
			if n.proc == nil {
				c.loseDisk(n)
			}
			n.mu.Unlock()
		}
	}
	for _, name := range names {
		c.start(c.node(name))
	}
}

func startedOver(s *proto.JobStatus) bool {
	return slices.ContainsFunc(s.GetNotices(), func(n *proto.Notice) bool { return strings.Contains(n.GetText(), "lost most of its replicas") })
}

// Fault K25: most replicas of a shard are lost for good.
func TestALostMajorityUnderFaults(t *testing.T) {
	alter := func(c *cluster) { c.change = func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 7 } }
	known := baseline(t, alter)
	healed := 0
	for i := range uint64(max(4, seriesOf(t)/5)) {
		seed := *first + i
		s := plan(seed)
		at := int(seed) % 2
		s.faults = slices.Insert(s.faults, at, fault{kind: "majority lost", draw: seed<<2 | 1, after: time.Duration(seed%7) * 40 * time.Millisecond})
		o, found := trySimulate(t, fmt.Sprint("majority-", seed), seed, s, known, alter)
		found = slices.DeleteFunc(found, isUnsettled) // the majority may have been lost after the end
		if got := o.status.GetModelHash(); got != known.model || len(found) > 0 {
			t.Fatalf("seed %d: model hash %q, want %q: %v\n%v", seed, got, known.model, found, s)
		}
		if startedOver(o.status) {
			healed++
		}
	}
	if healed == 0 {
		t.Error("no job has given up its shards")
	}
}

func isUnsettled(finding string) bool { return strings.HasPrefix(finding, "not settled") }

// stageOf tells the stages of a job apart.
func stageOf(s *proto.JobStatus) string {
	return fmt.Sprint(s.GetPhase(), " ", s.GetStage(), " epoch ", s.GetEpoch(), ", scores ", len(s.GetScores()), ", final ", s.GetFinalStage() != nil)
}

func TestALostMajorityHealsInEveryStage(t *testing.T) {
	tier.CI(t)
	for name, change := range map[string]func(*job.Job){
		"best model and final stage": func(j *job.Job) {
			j.Spec.Train.Epochs = 3
			j.Spec.Train.RestoreBest = true
			j.Spec.Train.FinalStage = &job.FinalStage{}
		},
		"search": func(j *job.Job) {
			j.Spec.Search = &job.Search{Strategy: "evolution", Generations: 2, Population: 4, Budget: strategy.Budget{Fraction: 0.7}}
		},
		"search with checkpoints": func(j *job.Job) {
			j.Spec.Search = &job.Search{Strategy: "evolution", Generations: 2, Population: 4, Budget: strategy.Budget{Fraction: 0.7}, KeepSupernet: true}
			j.Spec.Train.RestoreBest = true
			j.Spec.Checkpoint.EverySteps = 7
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var stages []string
			want := trainLosingAt(t, change, 0, func(s *proto.JobStatus) bool {
				if !slices.Contains(stages, stageOf(s)) {
					stages = append(stages, stageOf(s))
				}
				return false
			})
			for i, stage := range stages {
				got := trainLosingAt(t, change, uint64(i), func(s *proto.JobStatus) bool { return stageOf(s) == stage })
				if got.GetModelHash() != want.GetModelHash() || len(got.GetScores()) != len(want.GetScores()) {
					t.Errorf("after a loss in %s, the model is %s with %d scores, want %s with %d",
						stage, got.GetModelHash(), len(got.GetScores()), want.GetModelHash(), len(want.GetScores()))
				}
				// A watch may miss a short stage, and groups that are being formed are replaced without a wait.
				if strings.Contains(stage, "TRAINING") && strings.HasSuffix(stage, "final false") && !startedOver(got) {
					t.Errorf("the job has kept its shards after a loss in %s", stage)
				}
			}
		})
	}
}

// trainLosingAt trains a job that loses its majority as soon as its status meets a condition.
func trainLosingAt(t *testing.T, change func(*job.Job), seed uint64, due func(*proto.JobStatus) bool) *proto.JobStatus {
	known := newTruth()
	known.branches = true // a final stage trains other steps of the same numbers
	o, found := trySimulate(t, "stages", seed, schedule{}, known, func(c *cluster) {
		c.change = change
		c.ghosts.Go(func() {
			ctl, err := c.control()
			if err != nil {
				c.wrong.Errorf("%v", err)
				return
			}
			defer ctl.Close()
			if s := c.await(ctl, "small", time.Minute, due); s.GetPhase() != proto.Phase_PHASE_DONE {
				c.loseMajority(rand.New(rand.NewPCG(seed, 1)))
			}
		})
	})
	for _, f := range slices.DeleteFunc(found, isUnsettled) {
		t.Error(f)
	}
	return o.status
}

// A follower's updates are warm starts, whose servers take over the model in memory.
func TestAFollowerOutlivesALostMajority(t *testing.T) {
	tier.CI(t)
	files := writeFollowed(t)
	moreSteps := func(j *job.Job) {
		j.Spec.Train.BatchSize = 8
		j.Spec.Embedding.ExpireSteps = 108
	}
	want := follow(t, files, 0, schedule{}, newTruth(), 1, moreSteps)
	for _, seed := range []uint64{3, 5, 8, 12, 17, 23} { // which is when the servers go
		lost := schedule{faults: []fault{{kind: "majority lost", draw: seed}}}
		if got := follow(t, files, seed, lost, newTruth(), 1, moreSteps); !slices.Equal(got, want) {
			t.Errorf("seed %d: models %v, want %v", seed, got, want)
		}
	}
}

// Servers that are away for longer than replace-after are still waited for, if it would take longer to train their steps again.
func TestRebootingServersCostNoSteps(t *testing.T) {
	for away, givesUp := range map[time.Duration]bool{20 * time.Second: false, 2 * time.Minute: true} {
		o, found := trySimulate(t, "reboot", 0, schedule{}, newTruth(), func(c *cluster) {
			c.join(c.node(spareServer), nodeAdded)
			c.replaceAfter = 5 * time.Second
			for _, name := range coordinators {
				c.kill(c.node(name), false)
				c.start(c.node(name))
			}
			c.ghosts.Go(func() { c.rebootAfterALongTraining(away) })
		})
		found = slices.DeleteFunc(found, isUnsettled) // servers that are away keep their last reports
		if len(found) > 0 || startedOver(o.status) != givesUp {
			t.Errorf("servers that are away for %v: %v, with the notices %v", away, found, o.status.GetNotices())
		}
	}
}

// rebootAfterALongTraining draws out the first steps to 40 s, and then lets two servers stay away for a while.
func (c *cluster) rebootAfterALongTraining(away time.Duration) {
	until(time.Minute, func() bool { return c.calls.version() > 0 })
	heal := c.cutOff(workers, c.names(rolePS), true)
	<-time.After(40 * time.Second)
	for _, name := range servers[:2] {
		c.kill(c.node(name), true)
	}
	heal()
	<-time.After(away)
	for _, name := range servers[:2] {
		c.start(c.node(name))
	}
}
