package sim

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

var largeSeeds = flag.Int("sim.large", 1, "schedules to run on 64 workers and 32 servers")

// relayed makes the job one whose dense tensors go through the relays: a larger network, and a lane for every worker and one more.
func relayed(more func(*job.Job)) func(*cluster) {
	return func(c *cluster) {
		c.relays.Store(c.size.workers >= 4)
		c.change = func(j *job.Job) {
			j.Spec.Model.Hidden, j.Spec.Train.Lanes = []int{128, 127}, c.size.workers+1
			more(j)
		}
	}
}

// hashOf returns the model of a run, and fails unless relays have added up its gradients.
func hashOf(t *testing.T, o outcome) string {
	t.Helper()
	if o.offers == 0 {
		t.Error("nothing was offered to a relay")
	}
	return o.status.GetModelHash()
}

// Under all faults, a job with relays passes through the states of the same job without them.
func TestRelaysUnderFaults(t *testing.T) {
	tier.CI(t)
	for name, change := range map[string]func(*job.Job){
		"usual": func(*job.Job) {},
		"bf16, clipped, no pipeline": func(j *job.Job) {
			j.Spec.Train.Transfer = "bf16-rows"
			j.Spec.Train.ClipNorm = 0.1
			j.Spec.Train.PipelineDepth = new(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			known := baseline(t, relayed(func(j *job.Job) { change(j); j.Spec.Train.Lanes = 5 })) // two workers use no relays
			for i := range uint64(max(1, seriesOf(t)/10)) {
				seed := *first + i + 1000*uint64(len(name))
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					t.Parallel()
					s := scheduleOf(t, seed)
					s.size.workers = 4
					if got := hashOf(t, simulate(t, "relays-", seed, s, known, relayed(change))); t.Failed() || got != known.model {
						t.Errorf("model hash %q, want %q\n%v", got, known.model, s)
					}
				})
			}
		})
	}
}

// offered is what the relays of a run have accepted.
type offered struct {
	offers      int
	step        uint64    // the newest
	first, last time.Time // when the first and the newest step began to come
}

func trainingTime(o outcome) time.Duration { return o.last.Sub(o.first) }

// offer counts a call to a relay, and loses its answer as often as that of a push.
func (c *calls) offer(req *proto.RelayRequest, call func() error) error {
	if err := call(); err != nil {
		return err
	}
	if _, _, lost, _ := c.draw(); lost {
		return status.Error(codes.Unavailable, "the answer was lost")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	o := &c.offered
	if o.offers++; req.GetStep() > o.step {
		o.step, o.first, o.last = req.GetStep(), cmp.Or(o.first, time.Now()), time.Now()
	}
	return nil
}

func (c *calls) offersSoFar() offered {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.offered
}

// A server that dies takes the sums of its relays with it. That costs an election and the next look at the relays, also
// if it stays away. A worker that is cut off from the servers is replaced, although the others cannot go on without its sums.
func TestALostRelayOrCarrierDelaysOneStep(t *testing.T) {
	tier.CI(t)
	alter, z := relayed(func(j *job.Job) { j.Spec.Train.Epochs, j.Spec.Train.BatchSize = 1, 8 }), size{servers: 3, workers: 4}
	known := newTruth()
	calm := simulate(t, "calm", 0, schedule{size: z}, known, alter)
	const away = 40 * time.Second
	faults := map[time.Duration][]fault{}
	for i, name := range z.names(rolePS) {
		after := time.Duration(7*i) * time.Millisecond
		faults[15*time.Second] = append(faults[15*time.Second], fault{kind: "kill", nodes: []string{name}, after: after, lasts: away, draw: 1})
		faults[away/2] = append(faults[away/2], fault{kind: "cut both", nodes: append([]string{z.names(roleWorker)[i]}, z.names(rolePS)...), after: after, lasts: away, draw: 1})
	}
	for limit, all := range faults {
		for _, f := range all {
			t.Run(f.kind+" "+f.nodes[0], func(t *testing.T) {
				t.Parallel()
				o := simulate(t, "lost-", 1, schedule{size: z, faults: []fault{f}}, known, alter)
				if delay := trainingTime(o) - trainingTime(calm); hashOf(t, o) != hashOf(t, calm) || delay > limit {
					t.Errorf("model hash %s, %v later; want %s, at most %v later", hashOf(t, o), delay, hashOf(t, calm), limit)
				}
				t.Log("delay", trainingTime(o)-trainingTime(calm))
			})
		}
	}
}

// TestSixtyFourWorkers trains on 64 workers and 32 servers while some of them die, freeze and are cut off. The truth is
// what two workers on three servers have seen.
func TestSixtyFourWorkers(t *testing.T) {
	tier.Long(t)
	z := size{servers: 32, workers: 64, replicas: 3}
	alter := relayed(func(j *job.Job) {
		j.Spec.Train.Lanes, j.Spec.Train.BatchSize, j.Spec.Train.Epochs, j.Spec.Cluster.Shards = z.workers, z.workers, 1, z.servers
	})
	for i := range uint64(*largeSeeds) {
		seed := *first + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			known := newTruth()
			want := simulate(t, "few-", 0, schedule{}, known, alter).status
			rng := rand.New(rand.NewPCG(seed, 64))
			s := schedule{size: z, twice: 0.02, late: 0.01, lost: 0.01}
			// A server and a worker die in every schedule.
			passing := []struct{ kind, to string }{{"kill", rolePS}, {"kill", roleWorker}, {"power", rolePS}, {"freeze", rolePS}, {"freeze", roleWorker},
				{"kill", roleCoordinator}, {"cut both", anyTwo}, {"reset", rolePS}, {"one way", rolePS}, {"disk slow", rolePS}}
			for k := range 6 {
				f := passing[k]
				if k >= 2 {
					f = passing[rng.IntN(len(passing))]
				}
				if k%2 == 0 { // a first fault whose draw is 0 does not wait for the coordinator to report a step
					s.faults = append(s.faults, fault{kind: "next step"})
				}
				s.faults = append(s.faults, fault{kind: f.kind, nodes: z.choose(f.to, rng), draw: rng.Uint64(),
					after: time.Duration(rng.IntN(20)) * time.Millisecond, lasts: time.Duration(20+rng.IntN(1500)) * time.Millisecond})
			}
			o := simulate(t, "large-", seed, s, known, alter)
			pushers := map[string]bool{}
			for _, op := range o.ops {
				pushers[op.client] = true
			}
			if hashOf(t, o) != want.GetModelHash() || want.GetPhase() != proto.Phase_PHASE_DONE || len(pushers) < z.workers || t.Failed() {
				t.Errorf("model hash %q from %d workers, want %q\n%v", hashOf(t, o), len(pushers), want.GetModelHash(), s)
			}
			t.Logf("%d pulls and pushes and %d offers in %v", len(o.ops), o.offers, trainingTime(o))
		})
	}
}
