package ps

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/internal/relay"
	"github.com/fathom-train/fathom/ps/replica"
	"github.com/fathom-train/fathom/ps/wire"
)

// errOrder says that an order cannot be carried out, however often it is tried.
var errOrder = errors.New("order cannot be carried out")

// configureTimeout bounds one attempt to configure a shard, configurePause is
// between attempts.
const (
	configureTimeout = 5 * time.Second
	configurePause   = 100 * time.Millisecond
)

// hostedGroup is one group this server is ordered to host. The host loop alone
// opens and closes it.
type hostedGroup struct {
	server *Server
	name   string
	wake   chan struct{} // to tend, capacity 1
	steer  chan struct{} // to lead, capacity 1

	// troubles are what it tries again and again while it leads.
	troubles troubles

	// served says that a pull was answered since the replica was opened.
	served atomic.Bool
	// opening is GroupReport.opening.
	opening atomic.Uint64
	// retainState says that the state goes to Server.retained when the replica is closed.
	retainState atomic.Bool

	relay relay.Relay

	// mu guards what follows.
	mu      sync.RWMutex
	order   *proto.GroupOrder
	group   *replica.Group // nil when it could not be opened
	err     error          // why not
	outage  error          // of the last attempt; it is reported during the next, which may take a minute to fail
	tried   time.Time
	opened  chan struct{}      // closed when open has ended
	stop    context.CancelFunc // of open, tend and lead
	stopped chan struct{}      // closed when both have ended
	// checkpoint is how far the ordered checkpoint is; nil: not begun, or none.
	checkpoint *proto.CheckpointReport

	// hashes is set before tend begins; nil when its file cannot be opened.
	hashes       *hashLog
	hashesFailed bool // tend's alone
}

// give hands over the newest order.
func (h *hostedGroup) give(o *proto.GroupOrder) {
	h.mu.Lock()
	h.order = o
	g := h.group
	h.mu.Unlock()
	if g != nil {
		g.SetMembers(membersOf(o))
	}
	h.rouse()
}

func (h *hostedGroup) ordered() *proto.GroupOrder {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.order
}

// recomputes is replica.Config.Recomputes.
func (h *hostedGroup) recomputes() (before uint64) {
	if o := h.ordered(); o.GetRecomputes() {
		return o.GetNotifyVersion()
	}
	return 0
}

// open opens the replica; a failure stays in err. A replica that has a checkpoint
// or its own data to read does it on the side: it may take minutes, and the other
// groups and the next order must not wait for it.
func (h *hostedGroup) open(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	opened := make(chan struct{})
	h.mu.Lock()
	h.err, h.stop, h.opened = errOpening, stop, opened
	if h.outage != nil {
		h.err = fmt.Errorf("%w again: %w", errOpening, h.outage)
	}
	o := h.order
	h.mu.Unlock()
	_, fresh := os.Stat(h.dir(o))
	if fresh != nil && (o.GetRestore() == nil || !o.GetBootstrap()) {
		h.openNow(ctx)
		close(opened)
		return
	}
	go func() {
		h.openNow(ctx)
		close(opened)
		h.server.session.Poke()
	}()
}

// refuse leaves the replica closed; it is tried again like one that could not be opened.
func (h *hostedGroup) refuse(err error) {
	opened := make(chan struct{})
	close(opened)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err, h.tried, h.stop, h.opened = err, time.Now(), func() {}, opened
}

func (h *hostedGroup) openNow(ctx context.Context) {
	h.opening.Store(rand.Uint64())
	o := h.ordered()
	earlier := h.earlierHashes(o)
	defer earlier.Close() // read only
	g, schema, err := h.start(ctx)
	var hashes *hashLog
	if err == nil {
		hashes = h.beginHashes(ctx, o, earlier)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.group, h.err, h.tried = g, err, time.Now()
	if h.outage = nil; away(err, false) && !errors.Is(err, replica.ErrElsewhere) {
		h.outage = err
	}
	if err != nil {
		h.server.cfg.Logger.Error("group cannot be opened", "group", h.name, "error", err)
		return
	}
	h.stopped = make(chan struct{})
	h.hashes = hashes
	stopped := h.stopped
	go func() {
		defer close(stopped)
		var led sync.WaitGroup
		led.Go(func() { h.lead(ctx, g) })
		h.tend(ctx, g, schema)
		led.Wait()
	}()
	h.server.cfg.Logger.Info("group opened", "group", h.name)
}

func (h *hostedGroup) start(ctx context.Context) (*replica.Group, []byte, error) {
	o, s := h.ordered(), h.server
	if !jobName.MatchString(o.GetJob()) {
		return nil, nil, fmt.Errorf("%w: %q is not the name of a job", errOrder, o.GetJob())
	}
	schema, encoded, err := schemaOf(o)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: schema of %s: %w", errOrder, h.name, err)
	}
	cfg := replica.Config{
		Dir:   h.dir(o),
		Group: h.name, Node: s.cfg.Node, Replica: o.GetReplica(), Address: s.cfg.Advertise,
		Members: membersOf(o), Bootstrap: o.GetBootstrap(), Join: roleOf(o, s.cfg.Node) == replica.Learner,
		Heartbeat: s.cfg.Heartbeat, SnapshotBytes: s.cfg.SnapshotBytes, DiskTimeout: s.cfg.DiskTimeout,
		Logger: s.cfg.Logger, Metrics: s.replicas, Snapshots: s.snapshotting,
		OnFatal: s.die, OnChange: h.rouse, Recomputes: h.recomputes,
	}
	seed := &seeder{server: s, order: o, schema: schema}
	if o.GetRestore() != nil {
		cfg.Seed = func(to io.Writer) error { return seed.write(ctx, to) }
	}
	cfg.Load = func(into *fsm.State, snapshot io.Reader) error { return seed.load(ctx, into, snapshot) }
	cfg.OnClose = func(state *fsm.State) {
		if h.retainState.Load() {
			s.retained.put(keysOf(o), state.Detach())
		}
	}
	if s.cfg.Tracer != nil {
		cfg.Replicated = func(id wire.PushID, proposed time.Time) {
			s.cfg.Tracer.Part(id.Run, id.Step, "raft", "shard", int(o.GetShard()), proposed)
		}
	}
	if s.cfg.Tune != nil {
		s.cfg.Tune(&cfg)
	}
	g, err := replica.Open(cfg, s.mux)
	if err != nil {
		seed.close()
	}
	return g, encoded, err
}

// schemaOf returns the ordered schema, and the bytes of it that belong into the log.
func schemaOf(o *proto.GroupOrder) (fsm.Schema, []byte, error) {
	schema, err := fsm.ParseSchema(o.GetSchema().GetEncoded())
	if err != nil {
		return schema, nil, err
	}
	encoded, err := fsm.MarshalSchema(schema)
	return schema, encoded, err
}

// dir is the folder of the ordered replica.
func (h *hostedGroup) dir(o *proto.GroupOrder) string {
	return filepath.Join(h.server.cfg.DataDir, groupsFolder, filepath.FromSlash(folderOf(o)))
}

// close closes the replica; its data stays.
func (h *hostedGroup) close() error {
	h.mu.RLock()
	stop, opened := h.stop, h.opened
	h.mu.RUnlock()
	stop()
	<-opened
	h.mu.Lock()
	g, stopped := h.group, h.stopped
	h.group = nil
	h.err = errors.New("group is closed")
	h.mu.Unlock()
	if g == nil {
		return nil
	}
	// The hashes of the last versions are written before the state is gone.
	<-stopped
	err := g.Close()
	if h.hashes != nil {
		err = errors.Join(err, h.hashes.close())
	}
	return err
}

// replica returns the open replica, or why there is none.
func (h *hostedGroup) replica() (*replica.Group, error) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.err != nil {
		return nil, h.err
	}
	return h.group, h.group.Err()
}

// failure returns why the group is out of service.
func (h *hostedGroup) failure() error {
	_, err := h.replica()
	return err
}

// due reports whether enough time has passed since the last attempt.
func (h *hostedGroup) due(now time.Time, pause time.Duration) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return now.Sub(h.tried) >= pause
}

func (h *hostedGroup) inspect(f func(*fsm.State)) bool {
	g, err := h.replica()
	return err == nil && g.Inspect(f)
}

func (h *hostedGroup) rouse() {
	parallel.Wake(h.wake)
	parallel.Wake(h.steer)
}

// seen is what the coordinator wants to know at once when it changes.
type seen struct {
	failed, configured, leader, reached bool
	leaderNode                          string
	members                             string
}

// tend watches one replica until ctx ends or it fails: it reports at once what
// the coordinator waits for, and configures the shard when this replica leads.
func (h *hostedGroup) tend(ctx context.Context, g *replica.Group, schema []byte) {
	var last seen
	checkpoints := capturer{hosted: h, group: g}
	defer checkpoints.stop()
	defer h.keepHashes(g, true)
	for {
		h.keepHashes(g, false)
		var changed <-chan struct{}
		var now seen
		var version uint64
		var phase uint32
		open := g.Inspect(func(state *fsm.State) {
			changed = state.Changed()
			version, now.configured = state.Version()
			configured, _ := state.Schema()
			phase = configured.Phase
		})
		if !open {
			return
		}
		now.leaderNode, now.leader = g.Leader()
		now.failed = g.Err() != nil
		now.members = fmt.Sprint(g.Configuration())
		order := h.ordered()
		checkpoints.follow(ctx, order.GetCheckpoint())
		if reason := order.GetDiverged(); reason != "" && !now.failed {
			g.Disown(reason)
			continue
		}
		notify := order.GetNotifyVersion()
		now.reached = notify > 0 && version >= notify
		if now != last {
			h.server.session.Poke()
		}
		if last.leader && !now.leader {
			h.troubles.forget()
			g.ReleasePushes()
		}
		last = now
		if now.failed {
			h.server.rouse() // it may have to be opened again
			return
		}
		var retry <-chan time.Time
		switch {
		case !now.leader:
		case now.configured && phase >= h.ordered().GetSchema().GetPhase():
			h.troubles.note(notConfigured, nil) // also by a proposal that was given up, or by a log that took long to apply
		case !now.configured && !h.configure(ctx, g, schema), now.configured && !h.reshape(ctx, g):
			retry = time.After(configurePause)
		}
		select {
		case <-changed:
		case <-h.wake:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

const notConfigured = "the shard is not configured yet"

// configure proposes the shard's schema and reports whether it was applied.
func (h *hostedGroup) configure(ctx context.Context, g *replica.Group, schema []byte) bool {
	ctx, cancel := context.WithTimeout(ctx, configureTimeout)
	defer cancel()
	results, err := g.Propose(ctx, [][]byte{wire.AppendConfigure(nil, schema)})
	if err == nil && results[0].Err != nil {
		err = results[0].Err
	}
	if h.troubles.note(notConfigured, err) {
		h.server.cfg.Logger.Warn("shard not configured yet", "group", h.name, "error", err)
	}
	return err == nil
}

// reshape proposes the ordered schema, which is that of the next phase.
func (h *hostedGroup) reshape(ctx context.Context, g *replica.Group) bool {
	_, encoded, err := schemaOf(h.ordered())
	if h.troubles.note("the schema of the next phase cannot be used", err) {
		h.server.cfg.Logger.Error("schema of the next phase cannot be used", "group", h.name, "error", err)
	}
	return err == nil && h.configure(ctx, g, encoded)
}
