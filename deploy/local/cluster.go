package local

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/deploy/certs"
	"github.com/fathom-train/fathom/deploy/plan"
	"github.com/fathom-train/fathom/proto/identity"
)

// Cluster is a plan that runs.
type Cluster struct {
	plan     plan.Plan
	options  Options
	lock     *os.File
	ports    *ports
	launcher *launcher
	// memory is shared by the processes, and may be nil.
	memory     *os.File
	memoryName string
	// members are in the plan's order and never change.
	members []*member
	// started are the members that are supervised; Start alone adds to it.
	started []*member
	events  chan Event
	failed  chan error
	// stopping is closed by the first Stop, hurry by the second, done when all
	// processes have ended.
	stopping, hurry, done chan struct{}

	launching sync.Mutex // one start at a time
	mu        sync.Mutex // guards all below
	cpu       map[string]float64
	stops     int
	ended     bool
	stopErr   error
}

// Start runs the plan and returns when every process serves. All begin at the same time: each
// waits by itself for those that it needs. When a process does not come up, or ctx ends,
// everything is stopped again.
func Start(ctx context.Context, p plan.Plan, o Options) (*Cluster, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		plan: p, options: o, cpu: map[string]float64{},
		events: make(chan Event, eventsMax), failed: make(chan error, 1),
		stopping: make(chan struct{}), hurry: make(chan struct{}), done: make(chan struct{}),
	}
	if err := c.prepare(); err != nil {
		return nil, errors.Join(err, c.cleanUp())
	}
	if err = c.awaitRoom(ctx); err == nil {
		err = c.startMembers(ctx)
	}
	if err != nil {
		c.StopNow()
		return nil, err
	}
	go c.renew()
	return c, nil
}

// renewal is how often the certificates of a running cluster are issued again. They last a year.
const renewal = 30 * 24 * time.Hour

// renew keeps a follower's certificates valid. The processes take up new ones by themselves.
func (c *Cluster) renew() {
	for {
		select {
		case <-c.stopping:
			return
		case <-time.After(renewal):
			if err := c.issue(); err != nil {
				slog.Warn("the certificates were not renewed", "error", err)
			}
		}
	}
}

// prepare takes the directory and the ports.
func (c *Cluster) prepare() (err error) {
	dir := c.options.WorkDir
	for _, d := range []string{dir, filepath.Join(dir, "logs"), filepath.Join(dir, "data")} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return fmt.Errorf("create working directory: %w", err)
		}
	}
	if c.lock, err = lockDir(dir); err != nil {
		return err
	}
	if c.ports, err = allocate(c.plan.Ports(), portsFile(dir)); err != nil {
		return err
	}
	if err := c.issue(); err != nil {
		return err
	}
	c.launcher = newLauncher()
	c.memoryName = rand.Text()
	if c.memory, err = newMemory(); err != nil {
		slog.Debug("the processes share no memory, and use sockets instead", "error", err)
	}
	for _, process := range c.plan.Processes {
		m := &member{cluster: c, process: process, ready: make(chan struct{}), ended: make(chan struct{})}
		c.members = append(c.members, m)
		if err := m.openLogs(); err != nil {
			return err
		}
	}
	for _, node := range c.plan.Nodes() {
		if node.Data {
			if err := os.MkdirAll(DataDir(dir, node.Name), 0o755); err != nil {
				return fmt.Errorf("create data directory: %w", err)
			}
		}
	}
	return nil
}

// issue makes certificates for the processes, and one for commands. They are
// issued again at every start; the authority stays.
func (c *Cluster) issue() error {
	dir := c.options.WorkDir
	ca, err := certs.OpenOrCreate(CredentialsDir(dir, "ca"), "local")
	if err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	for _, p := range c.plan.Nodes() {
		r := certs.Request{Role: identity.Role(p.Role), Name: p.Name, Hosts: []string{host, "localhost", "::1"}}
		if err := ca.Issue(CredentialsDir(dir, p.Name), r); err != nil {
			return err
		}
	}
	return ca.Issue(CredentialsDir(dir, AdminName), certs.Request{Role: identity.Admin, Name: AdminName})
}

// startMembers starts the processes and waits until they serve.
func (c *Cluster) startMembers(ctx context.Context) error {
	c.started = c.members
	for _, m := range c.started {
		go m.supervise()
	}
	timeout := time.After(c.options.ReadyTimeout)
	for _, m := range c.started {
		select {
		case <-m.ready:
		case err := <-c.failed:
			return fmt.Errorf("start cluster: %w", err)
		case <-ctx.Done():
			return fmt.Errorf("start cluster: %s is not ready yet: %w", m.process.Name, context.Cause(ctx))
		case <-timeout:
			return fmt.Errorf("start cluster: %s is not ready after %v; the end of %s:\n%s",
				m.process.Name, c.options.ReadyTimeout, m.log.path, m.log.end())
		}
	}
	return nil
}

// launch starts a command once its ports are free for it.
func (c *Cluster) launch(cmd *exec.Cmd, process plan.Process) error {
	c.launching.Lock()
	defer c.launching.Unlock()
	for _, node := range process.Nodes() {
		c.ports.release(node.Ports)
	}
	return c.launcher.start(cmd)
}

// fail reports that the cluster cannot go on; the first report counts.
func (c *Cluster) fail(err error) {
	select {
	case c.failed <- err:
	default:
	}
}

// account adds what an ended process has used.
func (c *Cluster) account(process plan.Process, cmd *exec.Cmd) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cpu[string(process.Role)] += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	if guest := process.Guest; guest != nil {
		c.cpu[string(guest.Role)] = 0
	}
}

// CPUSeconds returns what ended processes have used, by role. A guest's time counts for its host. A process that still
// runs is not counted, so the sums are complete after Stop.
func (c *Cluster) CPUSeconds() map[string]float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.cpu)
}

// Err delivers the reason when a process cannot be kept running. The others run
// on until Stop.
func (c *Cluster) Err() <-chan error { return c.failed }

// CoordinatorAddress returns host:port of the coordinator's gRPC services.
func (c *Cluster) CoordinatorAddress() string { return c.ports.address(plan.CoordinatorListen) }

// Address returns host:port of a port of the plan, and false if it has none.
func (c *Cluster) Address(p plan.Port) (string, bool) {
	_, ok := c.ports.number[p]
	return c.ports.address(p), ok
}

// Kill ends a process at once, as a crash would; it is started again.
func (c *Cluster) Kill(name string) error { return c.Signal(name, syscall.SIGKILL) }

// Signal sends a signal to a process.
func (c *Cluster) Signal(name string, s syscall.Signal) error {
	m, err := c.member(name)
	if err != nil {
		return err
	}
	return m.signal(s)
}

func (c *Cluster) member(name string) (*member, error) {
	for _, m := range c.members {
		if m.process.Name == name {
			return m, nil
		}
	}
	return nil, fmt.Errorf("%w: %s", ErrUnknownProcess, name)
}
