package sim

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// fault is one line of a schedule.
type fault struct {
	after time.Duration // since the one before
	lasts time.Duration
	kind  string
	nodes []string
	draw  uint64 // for what else is random in it
}

func (f fault) String() string {
	return fmt.Sprintf("+%v %s for %v", f.after, strings.Join(append([]string{f.kind}, f.nodes...), " "), f.lasts)
}

// size is what a cluster begins with. Unless it names replicas, every shard has one on every server.
type size struct{ servers, workers, replicas int }

func (z size) copies() int { return cmp.Or(z.replicas, z.servers) }

// usual is the size of a schedule that names none.
var usual = size{servers: 3, workers: 2}

// names returns the nodes of a role, without the spare ones.
func (z size) names(role string) (all []string) {
	if role == roleCoordinator {
		return coordinators
	}
	for i := range map[string]int{rolePS: z.servers, roleWorker: z.workers}[role] {
		all = append(all, fmt.Sprint(role, "-", i))
	}
	return all
}

// The nodes of a cluster of the usual size.
var (
	coordinators = []string{"c-0", "c-1"}
	servers      = usual.names(rolePS)
	workers      = usual.names(roleWorker)
)

// schedule is what happens in one run. It is a function of the seed alone.
type schedule struct {
	// meanwhile disturbs a follower before the faults do. It may be nil.
	meanwhile         func(*cluster, *following)
	size              size
	twice, late, lost float64
	faults            []fault
}

func (s schedule) String() string {
	var b strings.Builder
	z := cmp.Or(s.size, usual)
	fmt.Fprintf(&b, "%d replicas, %d workers, duplicates %.2f, late copies %.2f, lost answers %.2f", z.copies(), z.workers, s.twice, s.late, s.lost)
	for _, f := range s.faults {
		fmt.Fprintf(&b, "\n  %v", f)
	}
	return b.String()
}

// has reports whether the schedule has a fault of one of the kinds.
func (s schedule) has(kinds ...string) bool {
	return slices.ContainsFunc(s.faults, func(f fault) bool { return slices.Contains(kinds, f.kind) })
}

// Besides one node of a role, a fault may happen to these.
const (
	allServers = "all servers"
	anyTwo     = "any two nodes"
	unnamed    = "whom the fault finds"
)

// kinds are the faults there are, and to whom they happen. One that is listed twice is drawn twice as often.
var kinds = []struct{ kind, to string }{
	{"kill", rolePS}, {"kill", rolePS}, {"kill", roleWorker}, {"kill", roleCoordinator},
	{"power", rolePS}, {"power", rolePS}, {"power all", allServers}, {"flip", rolePS}, {"flip", rolePS},
	{"freeze", rolePS}, {"freeze", roleWorker}, {"freeze", roleCoordinator},
	{"cut", anyTwo}, {"cut both", anyTwo}, {"reset", rolePS}, {"slow", anyTwo},
	{"one way", rolePS}, {"lag", rolePS}, {"split", unnamed},
	{"disk full", rolePS}, {"disk hang", rolePS}, {"sync error", rolePS}, {"disk slow", rolePS},
	{"expire", unnamed}, {"store fails", roleCoordinator}, {"kill at write", roleCoordinator}, {"kill at write", roleCoordinator},
	{"disk lost", rolePS}, {"server joins", unnamed}, {"drain", rolePS}, {"replace", rolePS},
	{"worker joins", unnamed}, {"checkpoint", unnamed}, {"checkpoint", unnamed},
}

// losses are the faults that cost a shard a replica for good. A schedule has at most one.
var losses = []string{"flip", "disk lost", "replace"}

// plan draws a schedule. Every seed enables other faults, so that some runs
// see many of one kind (swarm testing).
func plan(seed uint64) schedule {
	rng := rand.New(rand.NewPCG(seed, 0x5eed))
	s := schedule{size: usual}
	if rng.IntN(4) == 0 {
		s.size.servers = 5
	}
	// With a worker for every lane, the leaders add up pushes. Of two workers, one adds two lanes itself.
	if rng.IntN(4) > 0 {
		s.size.workers = lanes
	}
	if rng.IntN(2) == 0 {
		s.twice, s.late, s.lost = rng.Float64()/4, rng.Float64()/8, rng.Float64()/8
	}
	add := func(kind, to string) {
		s.faults = append(s.faults, fault{kind: kind, nodes: s.size.choose(to, rng), draw: rng.Uint64(),
			after: time.Duration(rng.IntN(250)) * time.Millisecond, lasts: time.Duration(20+rng.IntN(1500)) * time.Millisecond})
	}
	// A split is most telling where the leader and another member together are a minority: among five
	// replicas, or while one moves. If it were only drawn like the other faults, that would be too rare.
	switch {
	case s.size.servers == 5 && rng.IntN(4) > 0:
		add("split", unnamed)
		add("split", unnamed)
	case rng.IntN(6) == 0:
		add("drain", rolePS)
		add("split", unnamed)
	}
	enabled := rng.Perm(len(kinds))[:2+rng.IntN(len(kinds)-2)]
	for range 2 + rng.IntN(7) - len(s.faults) {
		if k := kinds[enabled[rng.IntN(len(enabled))]]; !slices.Contains(losses, k.kind) || !s.has(losses...) {
			add(k.kind, k.to)
		}
	}
	return s
}

// choose draws the nodes to which a fault happens.
func (z size) choose(to string, rng *rand.Rand) []string {
	switch to {
	case unnamed:
		return nil
	case allServers:
		return z.names(rolePS)
	case anyTwo:
		everyone := slices.Concat(z.names(rolePS), z.names(roleWorker), coordinators)
		p := rng.Perm(len(everyone))
		return []string{everyone[p[0]], everyone[p[1]]}
	}
	of := z.names(to)
	return []string{of[rng.IntN(len(of))]}
}

// checkKind returns an error unless schedules can have a fault of the kind.
func checkKind(kind string) error {
	var known []string
	for _, k := range kinds {
		known = append(known, k.kind)
	}
	if slices.Contains(known, kind) {
		return nil
	}
	slices.Sort(known)
	return fmt.Errorf("there is no such kind of fault; choose one of: %s", strings.Join(slices.Compact(known), ", "))
}

// A misspelt kind would skip every schedule, and the run would pass.
func TestUnknownKindOfFaultIsRefused(t *testing.T) {
	if err := flag.Set("sim.with", "splitt"); err == nil || !strings.Contains(err.Error(), "split, ") {
		t.Errorf("got the error %v, want one that lists the kinds", err)
	}
}
