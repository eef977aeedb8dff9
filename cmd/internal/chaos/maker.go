package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/deploy/local"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/identity"
)

const (
	// stepPoll is how often the servers are asked for their step.
	stepPoll = 20 * time.Millisecond
	// stallMin is the least time without a step that counts as an effect.
	stallMin = 200 * time.Millisecond
	// recoveryMax is how long a fault is waited for before the next one is made.
	recoveryMax = time.Minute
	// answerMax is how long an answer is waited for.
	answerMax = 250 * time.Millisecond
)

// Cluster is one whose processes can be signalled.
type Cluster interface {
	Signal(process string, s syscall.Signal) error
}

// Groups reports where the shards of a job are.
type Groups func(ctx context.Context, job string) (*proto.GroupsReply, error)

// Outcome is what a fault did.
type Outcome struct {
	Fault string `json:"fault"`
	Made  bool   `json:"made"`
	// Seconds is when, since the first step; Step is the step all shards had.
	Seconds float64 `json:"seconds,omitempty"`
	Step    uint64  `json:"step,omitempty"`
	Effect  string  `json:"effect"`
	// Recovery is how many seconds no step was completed after the fault; 0:
	// training was not held up.
	Recovery float64 `json:"recovery_seconds,omitempty"`
}

func (o Outcome) String() string {
	return fmt.Sprintf("at step %d: %s: %s", o.Step, o.Fault, o.Effect)
}

// Maker makes the faults of a plan while a job runs.
type Maker struct {
	plan []fault
	told func(Outcome)
	slow *Slowed // may be nil
	dir  string  // the cluster's working directory

	cluster Cluster
	self    *identity.Source
	groups  Groups
	shards  *proto.GroupsReply          // nil: not known yet
	conns   map[string]*grpc.ClientConn // by address
	begun   time.Time                   // the first step

	// mu guards what follows.
	mu    sync.Mutex
	job   string // as the coordinators call it
	steps uint64 // of the job
	done  []Outcome
}

// Start makes the faults in the background until stop is called. self is who asks
// the servers how far they are; nil: anybody, in plain text.
func (m *Maker) Start(ctx context.Context, c Cluster, self *identity.Source, groups Groups) (stop func()) {
	m.cluster, m.self, m.groups, m.conns = c, self, groups, map[string]*grpc.ClientConn{}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { m.run(ctx) })
	if m.slow != nil {
		running.Go(func() { m.slow.throttle(ctx, c) })
	}
	return func() {
		cancel()
		running.Wait()
		for _, c := range m.conns {
			_ = c.Close() // nothing is under way
		}
	}
}

// outcomes has one entry per planned fault.
func (m *Maker) outcomes() []Outcome {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := append([]Outcome(nil), m.done...)
	for _, f := range m.plan[len(all):] {
		all = append(all, Outcome{Fault: f.String(), Effect: "not made: too late"})
	}
	return all
}

// run makes one fault after the other.
func (m *Maker) run(ctx context.Context) {
	for _, f := range m.plan {
		at, ok := m.await(ctx, f)
		if !ok {
			return
		}
		o := m.make(ctx, f, at)
		m.mu.Lock()
		m.done = append(m.done, o)
		m.mu.Unlock()
		m.told(o)
	}
}

// await waits until it is time for a fault; false: the run ended before.
func (m *Maker) await(ctx context.Context, f fault) (at shardStep, ok bool) {
	m.find(ctx) // replicas may have moved
	for {
		at = m.step(ctx)
		if at.version > 0 && m.begun.IsZero() {
			m.begun = time.Now()
		}
		m.mu.Lock()
		steps := m.steps
		m.mu.Unlock()
		if at.leader != "" && at.version > 0 && steps > 0 && float64(at.version) >= f.at*float64(steps) {
			return at, true
		}
		if !ctxtime.Sleep(ctx, stepPoll) {
			return at, false
		}
	}
}

// make makes a fault and waits until training goes on.
func (m *Maker) make(ctx context.Context, f fault, at shardStep) Outcome {
	names := f.names
	o := Outcome{Fault: f.String(), Made: true, Step: at.version, Seconds: time.Since(m.begun).Seconds()}
	if f.kind == kindLeader {
		names = []string{at.leader}
		o.Fault = fmt.Sprintf("kill -9 %s, leader of shard 0", at.leader)
		if f.hangs {
			f.kind, o.Fault = kindStop, fmt.Sprintf("stop %s, leader of shard 0, for %.1fs", at.leader, f.lasts.Seconds())
		}
	}
	signal := syscall.SIGKILL
	if f.kind == kindStop {
		signal = syscall.SIGSTOP
		if m.slow != nil && slices.Contains(names, m.slow.Process) {
			m.slow.stopped.Lock()
			defer m.slow.stopped.Unlock()
		}
	}
	if f.kind == kindErase {
		if err := m.erase(names); err != nil {
			o.Fault += ", in part: " + err.Error()
		}
	}
	missing := 0
	for _, n := range names {
		if err := m.cluster.Signal(n, signal); err != nil {
			missing++ // it is just being started again
		}
	}
	if missing == len(names) && f.kind != kindErase {
		o.Made, o.Effect = false, "not made: it was down"
		return o
	}
	resumed := time.Now()
	if f.kind == kindStop {
		resume := func() {
			for _, n := range names {
				_ = m.cluster.Signal(n, syscall.SIGCONT) // it may have been killed meanwhile
			}
		}
		timer := time.AfterFunc(f.lasts, resume)
		defer func() {
			if timer.Stop() { // the run ends: it must be able to
				resume()
			}
		}()
		resumed = resumed.Add(f.lasts)
	}
	o.Effect, o.Recovery = m.watch(ctx, at.version, resumed)
	return o
}

// erase takes the data directories from some servers, which the caller then kills.
func (m *Maker) erase(names []string) error {
	var failed error
	for _, name := range names {
		_ = m.cluster.Signal(name, syscall.SIGSTOP) // one that is down writes nothing either
		dir := local.DataDir(m.dir, name)
		failed = errors.Join(failed, os.RemoveAll(dir), os.Mkdir(dir, 0o755))
	}
	return failed
}

// watch follows the steps after a fault: what was under way may still be
// completed, so training goes on once three more steps are. until is the end of
// the fault itself.
func (m *Maker) watch(ctx context.Context, from uint64, until time.Time) (effect string, seconds float64) {
	begun := time.Now()
	last, lastAt, longest := from, begun, time.Duration(0)
	for time.Since(begun) < recoveryMax {
		if !ctxtime.Sleep(ctx, stepPoll) {
			if longest >= stallMin { // the others have gone on, and finished while the fault lasted
				return "paused", longest.Seconds()
			}
			return "training ended", 0
		}
		at, now := m.step(ctx), time.Now()
		if at.version == 0 { // the job may have got new Raft groups
			m.find(ctx)
		}
		if at.version > last {
			longest = max(longest, now.Sub(lastAt))
			last, lastAt = at.version, now
		}
		// A stop has its effect while it lasts.
		if last >= from+3 && now.After(until) && now.Sub(begun) > stallMin {
			longest = max(longest, now.Sub(lastAt))
			if longest < stallMin {
				return "no pause", 0
			}
			return "paused", longest.Seconds()
		}
	}
	return fmt.Sprintf("no step for %s", recoveryMax), time.Since(lastAt).Seconds()
}

// Status tells the maker how the job goes on.
func (m *Maker) Status(s *proto.JobStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.job, m.steps = s.GetJob(), max(m.steps, s.GetSteps())
	if m.slow != nil && strings.Contains(s.GetDetail(), m.slow.Process+" ") {
		m.slow.Status = s.GetDetail()
	}
}

// shardStep is how far shard 0 is; the others are never more than the depth of
// the pipeline away from it.
type shardStep struct {
	version uint64
	leader  string // empty: not known
}

// find asks the coordinators where the shards are. They may not answer because of a
// fault: what was known before holds then.
func (m *Maker) find(ctx context.Context) {
	m.mu.Lock()
	job := m.job
	m.mu.Unlock()
	if job == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	if r, err := m.groups(ctx, job); err == nil {
		m.shards = r
	}
}

// step asks all servers that have a replica of shard 0.
func (m *Maker) step(ctx context.Context) (at shardStep) {
	if m.shards == nil {
		m.find(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	var asked sync.WaitGroup
	var replies []*proto.ShardStatusReply
	for _, s := range m.shards.GetShards() {
		if s.GetShard() != 0 {
			continue
		}
		replies = make([]*proto.ShardStatusReply, len(s.GetMembers())) // nil: no answer
		for i, member := range s.GetMembers() {
			conn, err := m.dial(member.GetAddress())
			if err != nil {
				continue // as one that does not answer
			}
			asked.Go(func() {
				replies[i], _ = proto.NewParameterServerClient(conn).ShardStatus(ctx, &proto.ShardStatusRequest{Run: m.shards.GetRun()})
			})
		}
	}
	asked.Wait()
	for _, r := range replies {
		if r.GetVersion() >= at.version {
			at.version = r.GetVersion()
			if r.GetLeaderNode() != "" {
				at.leader = r.GetLeaderNode()
			}
		}
	}
	return at
}

func (m *Maker) dial(address string) (conn *grpc.ClientConn, err error) {
	if conn = m.conns[address]; conn == nil {
		if conn, err = grpc.NewClient(address, grpc.WithTransportCredentials(m.self.Dialer(identity.PS)), grpc.WithNoProxy()); err == nil {
			m.conns[address] = conn
		}
	}
	return conn, err
}
