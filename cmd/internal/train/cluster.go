package train

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"sync"

	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/deploy/local"
	"github.com/fathom-train/fathom/deploy/plan"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/machine"
)

// serversPercent is what all parameter servers of a local cluster together may
// use of the machine's memory.
const serversPercent = 70

// Cluster is the local cluster as the run needs it.
type Cluster interface {
	// Coordinators are the addresses to talk to.
	Coordinators() []string
	// Identity is who may talk to them; nil: anybody, in plain text.
	Identity() *identity.Source
	// Metrics is where the processes export what they count.
	Metrics() profile.Endpoints
	// Failed delivers why the cluster cannot go on.
	Failed() <-chan error
	// Restarts counts, by process, how often it died and was started again.
	Restarts() map[string]int
	// Stop ends all processes in order and returns the CPU seconds by role.
	Stop() (cpu map[string]float64, err error)
	// Kill ends all processes at once.
	Kill()
}

// localCluster is a local cluster as a run needs it.
type localCluster struct {
	*local.Cluster                  // takes signals for its processes
	admin          *identity.Source // nil: plain text
	nodes          []string         // names
	counted        chan struct{}    // closed when all events have been counted

	// mu guards restarted.
	mu        sync.Mutex
	restarted map[string]int
}

// Options are what its processes are started with.
type Options struct {
	LogLevel   string // empty: info
	ProfileDir string // empty: no profiles
	Insecure   bool
	Waits      func(why string) // told what the start waits for; nil: nobody
	DataRoot   string           // where this machine has the data; empty: where the job says
	// RestartsMax is how often a process may die before the run is given up; 0:
	// the usual number.
	RestartsMax int
}

// StartLocal starts a job's processes on this machine.
func StartLocal(ctx context.Context, j *job.Job, dir string, o Options, restarted func(process string, times int)) (Cluster, error) {
	p, err := plan.New(j, plan.Options{LogLevel: cmp.Or(o.LogLevel, "info"), ProfileDir: o.ProfileDir, Insecure: o.Insecure, DataRoot: o.DataRoot, MemoryBytes: machine.Memory(),
		MemoryPercent: max(1, serversPercent/j.Spec.Cluster.PS), Threads: max(1, runtime.GOMAXPROCS(0)/j.Spec.Cluster.Workers), Shared: sharesProcess(dir, j.Spec.Cluster)})
	if err != nil {
		return nil, err
	}
	c, err := local.Start(ctx, p, local.Options{WorkDir: dir, RestartsMax: o.RestartsMax, Waits: o.Waits})
	if err != nil {
		return nil, err
	}
	l := &localCluster{Cluster: c, counted: make(chan struct{}), restarted: map[string]int{}}
	if !o.Insecure {
		if l.admin, err = identity.Load(local.CredentialsDir(dir, local.AdminName), nil); err != nil {
			l.Kill()
			return nil, err
		}
	}
	for _, node := range p.Nodes() {
		l.nodes = append(l.nodes, node.Name)
	}
	go l.count(restarted)
	return l, nil
}

// count counts restarts until the cluster has been stopped.
func (l *localCluster) count(tell func(process string, times int)) {
	defer close(l.counted)
	for e := range l.Cluster.Events() {
		if e.Kind != local.Restarted {
			continue
		}
		l.mu.Lock()
		l.restarted[e.Process]++
		times := l.restarted[e.Process]
		l.mu.Unlock()
		tell(e.Process, times)
	}
}

func (l *localCluster) Identity() *identity.Source { return l.admin }

func (l *localCluster) Coordinators() []string { return []string{l.Cluster.CoordinatorAddress()} }

func (l *localCluster) Metrics() profile.Endpoints {
	addresses := map[string]string{}
	for _, name := range l.nodes {
		if a, ok := l.Cluster.Address(plan.Port{Process: name, Name: "metrics"}); ok {
			addresses[name] = a
		}
	}
	return profile.Endpoints{Identity: l.admin, Addresses: addresses}
}

func (l *localCluster) Failed() <-chan error { return l.Cluster.Err() }

func (l *localCluster) Restarts() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.restarted)
}

func (l *localCluster) Stop() (cpu map[string]float64, err error) {
	if err := l.Cluster.Stop(context.Background()); err != nil {
		return nil, fmt.Errorf("stop the cluster: %w", err)
	}
	<-l.counted
	return l.CPUSeconds(), nil
}

func (l *localCluster) Kill() { l.StopNow() }
