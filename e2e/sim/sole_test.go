package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto/job"
)

// A sole replica skips its log, so a crash sets it back. It must still pass only through the states of a replicated shard.
func TestSoleReplicaLosesStepsAndKeepsTheModel(t *testing.T) {
	tier.CI(t)
	for name, clip := range map[string]float32{"usual": 0, "clipped": 0.1} {
		t.Run(name, func(t *testing.T) {
			alter := func(c *cluster) {
				c.change = func(j *job.Job) { j.Spec.Cluster.Shards, j.Spec.Train.BatchSize, j.Spec.Train.ClipNorm = 1, 4, clip }
			}
			known := newTruth()
			known.model = simulate(t, "replicated", 0, schedule{}, known, alter).status.GetModelHash()
			setBack := 0
			for i := range uint64(max(8, seriesOf(t)/5)) {
				seed := *first + i + 1000*uint64(len(name))
				s := onOneServer(plan(seed))
				// Calls are not linearizable here, because acknowledged pushes are lost.
				o, found := trySimulate(t, fmt.Sprint("sole-", seed), seed, s, known, alter)
				if got := o.status.GetModelHash(); got != known.model || len(found) > 0 {
					t.Fatalf("seed %d: model hash %q, want %q: %v\n%v", seed, got, known.model, found, s)
				}
				if pushedAgain(o.ops) {
					setBack++
				}
			}
			if setBack == 0 {
				t.Error("no schedule has lost a step")
			}
		})
	}
}

// onOneServer spreads the faults that a sole replica survives over a longer job, with a crash after every other one.
func onOneServer(s schedule) schedule {
	servers, faults := s.size.names(rolePS), s.faults
	s.size.servers, s.faults = 1, nil
	for i, f := range faults {
		for n := range f.nodes {
			if slices.Contains(servers, f.nodes[n]) {
				f.nodes[n] = servers[0]
			}
		}
		if !slices.Contains(losses, f.kind) && f.kind != "split" {
			s.faults = append(s.faults, f)
		}
		if i%2 == 0 {
			s.faults = append(s.faults, fault{kind: "power", nodes: servers[:1], draw: f.draw, after: 20 * f.after, lasts: 100 * time.Millisecond})
		}
	}
	return s
}

// pushedAgain reports whether training went back by more steps than can be open.
func pushedAgain(ops []operation) bool {
	var newest uint64
	return slices.ContainsFunc(ops, func(op operation) bool {
		if op.push && op.ok {
			newest = max(newest, op.step)
		}
		return op.push && op.ok && op.step+openSteps < newest
	})
}
