package chaos

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/fathom-train/fathom/deploy/plan"
	"github.com/fathom-train/fathom/proto/job"
)

// fault is one fault of a plan.
type fault struct {
	kind  faultKind
	names []string // processes; of kindLeader: none, it is found out
	lasts time.Duration
	// hangs says that a leader is stopped and not killed.
	hangs bool
	// at is the part of the job's steps after which it happens.
	at float64
}

type faultKind string

const (
	kindKill   faultKind = "kill -9"
	kindStop   faultKind = "stop"
	kindLeader faultKind = "kill -9 the leader of shard 0"
	kindErase  faultKind = "erase the disks of"
)

// faultsPerErasure is how many faults a plan needs to have one of kindErase, which costs more time than all others.
const faultsPerErasure = 10

// String names the fault as the table shows it.
func (f fault) String() string {
	s := string(f.kind)
	if len(f.names) > 3 {
		s += fmt.Sprintf(" %d processes", len(f.names))
	} else if len(f.names) > 0 {
		s += " " + strings.Join(f.names, " ")
	}
	if f.kind == kindStop {
		s += fmt.Sprintf(" for %.1fs", f.lasts.Seconds())
	}
	return s
}

// draw plans n faults, spread evenly over the job. The plan is a function of seed,
// number and the job's cluster. With leaders all are of kindLeader.
func draw(seed uint64, n int, leaders bool, c job.Cluster) []fault {
	rng := rand.New(rand.NewPCG(seed, 0xc4a05))
	byRole := processesByRole(c)
	everyone := Processes(c)
	one := func(r plan.Role) []string { return byRole[r][rng.IntN(len(byRole[r])):][:1] }
	faults := make([]fault, n)
	for i := range faults {
		f := fault{kind: kindKill, lasts: time.Duration(200+rng.IntN(2300)) * time.Millisecond,
			at: (float64(i) + rng.Float64()) / float64(n+1)}
		switch kind := rng.IntN(20); {
		case leaders || kind < 5:
			f.kind = kindLeader
		case kind < 7:
			f.names = one(plan.PS)
		case kind < 10:
			f.names = one(plan.Worker)
		case kind < 12:
			f.names = one(plan.Coordinator)
		case kind < 13:
			f.names = one(plan.Etcd)
		case kind < 14:
			f.names = byRole[plan.Worker]
		case kind < 15:
			f.names = byRole[plan.PS]
		case kind < 16:
			f.names = everyone
		default:
			f.kind, f.names = kindStop, one(plan.Roles()[rng.IntN(len(plan.Roles()))])
		}
		faults[i] = f
	}
	if n >= faultsPerErasure && !leaders { // early, because without a checkpoint the job begins again
		erased := &faults[n/5]
		erased.kind = kindErase
		erased.names = byRole[plan.PS][:c.PS-(c.Replicas-1)/2] // most replicas of every shard
	}
	return faults
}

func processesByRole(c job.Cluster) map[plan.Role][]string {
	byRole := map[plan.Role][]string{plan.Etcd: {"etcd"}, plan.Coordinator: {"coordinator"}}
	for i := range c.PS {
		byRole[plan.PS] = append(byRole[plan.PS], fmt.Sprint("ps-", i))
	}
	for i := range c.Workers {
		byRole[plan.Worker] = append(byRole[plan.Worker], fmt.Sprint("worker-", i))
	}
	return byRole
}

// Processes names those of a local cluster.
func Processes(c job.Cluster) []string {
	byRole := processesByRole(c)
	var everyone []string
	for _, r := range plan.Roles() {
		everyone = append(everyone, byRole[r]...)
	}
	return everyone
}
