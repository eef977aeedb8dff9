package finish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/trained"
)

// Exporter turns checkpoints into the models of a model store: it runs the publishing gate on them, exports them, and verifies
// the stored files. It caches two open models, so that a checkpoint is exported once for both the gate and the store, and the
// published model is not read again for every update. The zero value is ready to use.
type Exporter struct {
	// DataRoot is where this machine has the data; empty: where the job says.
	DataRoot string
	// Verifier remembers the files that it has found intact.
	Verifier checkpoint.Verifier

	search budget.Worker

	mu sync.Mutex
	// published is the store's newest model as it was last seen. staged is the last export, until it is added to the store.
	published *artifact.Artifact
	staged    *staged
}

// lock gives up with its context, because an export that hangs may hold the mutex.
func (x *Exporter) lock(ctx context.Context) error {
	for !x.mu.TryLock() {
		if !ctxtime.Sleep(ctx, 20*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// staged is an export in a temporary directory.
type staged struct {
	models, checkpoint string
	incremental        bool
	dir                string
	model              *artifact.Artifact // nil until it is needed
	remove             func() error
}

func (x *Exporter) unstage() (err error) {
	s := x.staged
	if x.staged = nil; s == nil {
		return nil
	}
	if s.model != nil {
		err = s.model.Close()
	}
	return errors.Join(err, s.remove())
}

func (x *Exporter) setPublished(a *artifact.Artifact) (err error) {
	if x.published != nil {
		err = x.published.Close()
	}
	x.published = a
	return err
}

// newest returns the name and the manifest of a store's newest model; nil if it has none that is sound.
func (x *Exporter) newest(ctx context.Context, models string) (string, *artifact.Manifest, error) {
	name, err := artifact.Newest(ctx, models)
	var m *artifact.Manifest
	if err == nil {
		m, err = artifact.ManifestAt(ctx, checkpoint.Join(models, name))
	}
	if errors.As(err, new(*bucket.Error)) && !errors.Is(err, os.ErrNotExist) {
		return "", nil, err
	} else if err != nil {
		return "", nil, ctx.Err()
	}
	found, err := x.Damage(ctx, models, &artifact.Entry{Name: name, Manifest: m})
	if found[name] != nil {
		slog.Warn("the published model is damaged, and the next one is exported whole", "model", name, "error", found[name])
	}
	if err != nil || len(found) > 0 {
		return "", nil, err
	}
	return name, m, nil
}

// current opens the newest model of a store if that is a full one with a state hash, and returns nil otherwise.
func (x *Exporter) current(ctx context.Context, models, hash string) (*artifact.Artifact, error) {
	name, m, err := x.newest(ctx, models)
	if m == nil || m.StateHash != hash || m.Compact() {
		return nil, err
	}
	if a := x.published; a != nil && reflect.DeepEqual(a.Manifest, m) {
		return a, nil
	}
	a, err := artifact.OpenSharing(ctx, checkpoint.Join(models, name), x.published)
	if errors.Is(err, artifact.ErrDamaged) {
		slog.Warn("the published model is damaged, and the next one is exported whole", "error", err)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return a, errors.Join(a.Unlink(), x.setPublished(a))
}

// stage exports a checkpoint for a store, incrementally where that is possible, unless that has been done.
func (x *Exporter) stage(ctx context.Context, models, from string) (*staged, error) {
	if s := x.staged; s != nil && s.models == models && s.checkpoint == from {
		if !s.incremental {
			return s, nil
		}
		if _, base, err := x.newest(ctx, models); err != nil || base != nil { // the gate may have taken long
			return s, err
		}
	}
	if err := x.unstage(); err != nil {
		return nil, err
	}
	m, _, err := trained.NewestCheckpoint(ctx, from)
	if err != nil {
		return nil, err
	}
	j, err := trained.CheckpointJob(m, nil)
	if err != nil {
		return nil, err
	}
	var name string
	var since *artifact.Manifest
	if m.Incremental() && j.Spec.From != nil {
		before, err := x.current(ctx, models, j.Spec.From.StateHash) // opening it checks what the export is to build on
		if err != nil {
			return nil, err
		}
		if before != nil {
			if name, since, err = x.newest(ctx, models); err != nil {
				return nil, err
			}
		}
	}
	if name == "000001" { // which so remains for a rollback, whatever happens to the files of the others
		since = nil
	}
	s := &staged{models: models, checkpoint: from, incremental: since != nil}
	if s.dir, s.remove, err = trained.Scratch(); err != nil {
		return nil, err
	}
	if _, err := trained.Incrementally(ctx, from, s.dir, name, since); err != nil {
		return nil, errors.Join(err, s.remove())
	}
	x.staged = s
	return s, nil
}

// open opens the export, unless it is open.
func (x *Exporter) open(ctx context.Context, s *staged) (_ *artifact.Artifact, err error) {
	if s.model == nil {
		s.model, err = artifact.OpenSharing(ctx, s.dir, x.published)
	}
	return s.model, err
}

// Compare scores a task's retrained model against the model that its update continues. elsewhere is as for Judge.
func (x *Exporter) Compare(ctx context.Context, e *proto.RemoteTask, elsewhere bool) (gate.Comparison, error) {
	update, err := job.FromJSON(e.GetContest())
	if err != nil {
		return gate.Comparison{}, err
	}
	update.Spec.Data.Root = cmp.Or(x.DataRoot, update.Spec.Data.Root)
	return gate.Compare(ctx, update, e.GetCheckpoint(), elsewhere)
}

// Add exports a task's checkpoint to the store, unless the model is there already. With repair, it replaces a damaged model.
func (x *Exporter) Add(ctx context.Context, e *proto.RemoteTask, repair bool) (err error) {
	if err := x.lock(ctx); err != nil {
		return err
	}
	defer x.mu.Unlock()
	defer func() {
		if err = errors.Join(err, x.unstage()); e.GetOnce() { // no job is likely to follow
			err = errors.Join(err, x.setPublished(nil))
		}
	}()
	models, name, from, once := e.GetModels(), e.GetName(), e.GetCheckpoint(), e.GetOnce()
	to := checkpoint.Join(models, name)
	there, err := hashAt(ctx, to)
	if repair && (err != nil || there != "") {
		if is, unknown := x.Broken(ctx, models, name); is || unknown != nil {
			there, err = "", unknown
		}
	}
	if err != nil {
		return err
	}
	m, _, err := trained.NewestCheckpoint(ctx, from)
	if there != "" && (fault.IsInput(err) || checkpoint.Lost(err)) {
		return nil // the model has outlived its checkpoint
	}
	if err != nil || there == m.StateHash {
		return err
	}
	if there != "" {
		return fmt.Errorf("%s has another model, with the hash %s", to, there)
	}
	if j, err := trained.CheckpointJob(m, nil); err != nil {
		return err
	} else if j.Spec.Budget.Serves() {
		return trained.InScratch(func(dir string) error {
			if _, err := budget.Export(discovery.Snapshot(m.Snapshot).Pin(ctx), from, dir, budget.Options{Root: x.DataRoot, Keep: true}); err != nil {
				return err
			}
			return errors.Join((&staged{models: models, dir: dir}).store(ctx, to, once), x.setPublished(nil))
		})
	}
	s, err := x.stage(ctx, models, from)
	if err != nil {
		return err
	}
	if err := s.store(ctx, to, once); err != nil {
		return err
	}
	var a *artifact.Artifact
	switch {
	case once:
	case bucket.IsURL(to):
		if a, err = x.open(ctx, s); err == nil {
			s.model = nil // its files are deleted, and last while they are open
		}
	default:
		a, err = artifact.OpenSharing(ctx, to, x.published) // the temporary directory may be in memory
	}
	if err != nil {
		return err
	}
	return x.setPublished(a)
}

// store copies the export to a location below that of the models.
func (s *staged) store(ctx context.Context, to string, once bool) error {
	l, err := bucket.Parse(to)
	if err != nil {
		return err
	}
	if _, err := os.Stat(l.Path); l.Scheme == "file" && !once && err != nil { // else the folder has the job's result, or a damaged model
		if err := sweep(l.Path); err != nil {
			return err
		}
		return artifact.Link(s.dir, l.Path)
	}
	if err := artifact.Store(ctx, s.dir, to); err != nil {
		return err
	}
	m, err := artifact.ReadManifest(s.dir)
	if err != nil || m.Compact() || !once && !worthComparing(m) {
		return err
	}
	// Servers that have the newest model so far copy only what changes now.
	before, err := artifact.Locate(ctx, s.models)
	if errors.Is(err, artifact.ErrNone) || !once && (before >= to || l.Scheme == "file") { // the latter in a repair
		return nil
	}
	if err == nil {
		_, err = artifact.StoreChanges(ctx, s.dir, to, before)
	}
	if err != nil {
		slog.Warn("servers have to copy the whole model", "model", to, "error", err)
	}
	return ctx.Err()
}

// comparedBytes is up to which size of its tables a follower's model is compared with the one before.
const comparedBytes = 64 << 20

// worthComparing reports whether reading a follower's model and the one before may save servers a copy. A large model
// is whole because much has changed or a whole one is due, or because it has frozen vectors.
func worthComparing(m *artifact.Manifest) bool {
	var bytes int64
	for _, t := range m.Tables {
		bytes += t.Bytes
	}
	j, err := job.FromJSON(m.Job)
	frozen := err == nil && slices.ContainsFunc(j.Spec.Data.Begun(), func(f job.Field) bool { return f.Vectors.Frozen })
	return !m.Incremental() && (bytes <= comparedBytes || frozen)
}

// sweep deletes what killed exports to a directory have left beside it.
func sweep(dir string) error {
	left, err := filepath.Glob(filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir)+".tmp-*"))
	for _, l := range left {
		err = errors.Join(err, os.RemoveAll(l))
	}
	return err
}
