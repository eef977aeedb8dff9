package follower

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/coordinator/store"
)

// Config is what a Manager works with.
type Config struct {
	Cluster    Cluster
	Storage    Storage
	Dispatcher *remote.Dispatcher
	Log        *slog.Logger
	// Prefix is that of the cluster's keys, and Identity that of the store which has them.
	Prefix, Identity string
	// CheckpointDir is what Cluster.Admit gives a job that names no folder for its checkpoints.
	CheckpointDir string
	// ChainedRows is the number of rows from which checkpoints are incremental.
	ChainedRows uint64
	// AwaitsFile holds jobs back until ApplyFile has been tried, so that none begins with outdated settings.
	AwaitsFile bool
}

// Manager runs the cluster's follower, if it has one.
type Manager struct {
	Config
	keys keys
	// name is that of the followed job. It needs no lock, so that Jobs may ask for it.
	name atomic.Value
	// Outage says that the last try to go on has found a store away, or full.
	Outage atomic.Bool
	// listing serialises what reads and writes the list of files, and what begins or ends a follower.
	// It is taken before a commit.
	listing sync.Mutex
	// begun says that this leader has accepted a job file.
	begun atomic.Bool

	mu       sync.Mutex
	follower *follower // nil: no files are followed
	// parts names the stored parts of large links.
	parts map[string]bool
}

// Load reads what a cluster follows.
func Load(ctx context.Context, cfg Config, s store.Store) (*Manager, error) {
	m := &Manager{Config: cfg, keys: keys{cfg.Prefix}, parts: map[string]bool{}}
	f, err := m.loadFollower(ctx, s)
	m.setFollower(f)
	return m, err
}

func (m *Manager) setFollower(f *follower) {
	name := ""
	if m.follower = f; f != nil && f.aside == nil {
		name = f.job.Metadata.Name
		f.checkpointDir = cmp.Or(f.job.Spec.Checkpoint.Dir, m.CheckpointDir)
		f.integrity.Elsewhere = m.Dispatcher.Verify
	}
	m.name.Store(name)
}

// Name is that of the job whose files are followed, or empty.
func (m *Manager) Name() string {
	if m == nil {
		return ""
	}
	return m.name.Load().(string)
}

// Models is the follower's model store, or empty without a follower.
func (m *Manager) Models() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.follower == nil {
		return ""
	}
	return m.follower.record.Models
}

// Backlog counts the files that wait and those that are held back. ok is false without a follower.
func (m *Manager) Backlog() (waiting, heldBack int, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f := m.follower; f != nil {
		return f.backlog.waiting, f.backlog.heldBack, true
	}
	return 0, 0, false
}

// SetShards is the write that gives the follower's later jobs so many shards. It is called while a commit is decided.
func (m *Manager) SetShards(shards int) *Write {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.follower
	r := f.record
	r.Shards = shards
	return m.locked(&Write{Ops: []store.Op{store.Put(m.keys.followJob(), encode(r))}, Apply: func() {
		f.record.Shards, f.version = shards, f.version+1
	}})
}

// commit is Cluster.Commit with mu held while the write is decided, and while it is applied. If the write needs parts that are not
// stored yet, each gets a transaction of its own, and it is then decided again.
func (m *Manager) commit(ctx context.Context, decide func(Jobs) (*Write, error)) error {
	var missing map[string][]byte
	err := m.Cluster.Commit(ctx, func(jobs Jobs) (*Write, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		w, err := decide(jobs)
		if w != nil {
			missing = w.parts
			maps.DeleteFunc(missing, func(name string, _ []byte) bool { return m.parts[name] })
		}
		if len(missing) > 0 {
			return nil, err
		}
		return m.locked(w), err
	})
	if err != nil || len(missing) == 0 {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		w := &Write{Ops: []store.Op{store.Put(m.keys.followPart()+name, missing[name])}, Apply: func() { m.parts[name] = true }}
		if err := m.commit(ctx, func(Jobs) (*Write, error) { return w, nil }); err != nil {
			return err
		}
	}
	return m.commit(ctx, decide)
}

func (m *Manager) locked(w *Write) *Write {
	if w == nil {
		return nil
	}
	return &Write{Ops: w.Ops, Apply: func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		w.Apply()
	}}
}
