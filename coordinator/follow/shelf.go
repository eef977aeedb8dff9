package follow

import (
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

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/budget"
	"github.com/fathom-train/fathom/worker/analysis/gate"
	"github.com/fathom-train/fathom/worker/artifact"
)

// shelf keeps two models of this process open, so that a checkpoint is exported once for the gate and the store, and
// the gate does not read the published model again for every file. It is only a cache.
var shelf struct {
	sync.Mutex
	// published is the model that was last seen to be the newest of its store, and staged the last export that is not in one yet.
	published *export.Artifact
	staged    *staged
}

// lockShelf gives up with its context, because an export that hangs may hold the shelf.
func lockShelf(ctx context.Context) error {
	for !shelf.TryLock() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

// staged is an export in a temporary directory.
type staged struct {
	models, checkpoint string
	incremental        bool
	dir                string
	model              *export.Artifact // nil until it is needed
	remove             func() error
}

func unstage() (err error) {
	s := shelf.staged
	if shelf.staged = nil; s == nil {
		return nil
	}
	if s.model != nil {
		err = s.model.Close()
	}
	return errors.Join(err, s.remove())
}

func shelve(a *export.Artifact) (err error) {
	if shelf.published != nil {
		err = shelf.published.Close()
	}
	shelf.published = a
	return err
}

// newest returns the name and the manifest of a store's newest model; nil if it has none that is sound.
func newest(ctx context.Context, models string) (string, *export.Manifest, error) {
	name, err := export.Newest(ctx, models)
	var m *export.Manifest
	if err == nil {
		m, err = export.ManifestAt(ctx, checkpoint.Join(models, name))
	}
	if errors.As(err, new(*bucket.Error)) && !errors.Is(err, os.ErrNotExist) {
		return "", nil, err
	} else if err != nil {
		return "", nil, ctx.Err()
	}
	found, err := damage(ctx, models, &export.Entry{Name: name, Manifest: m})
	if found[name] != nil {
		slog.Warn("the published model is damaged, and the next one is exported whole", "model", name, "error", found[name])
	}
	if err != nil || len(found) > 0 {
		return "", nil, err
	}
	return name, m, nil
}

// current opens the newest model of a store if that is a full one with a state hash, and returns nil otherwise.
func current(ctx context.Context, models, hash string) (*export.Artifact, error) {
	name, m, err := newest(ctx, models)
	if m == nil || m.StateHash != hash || m.Compact() {
		return nil, err
	}
	if a := shelf.published; a != nil && reflect.DeepEqual(a.Manifest, m) {
		return a, nil
	}
	a, err := export.OpenSharing(ctx, checkpoint.Join(models, name), shelf.published)
	if errors.Is(err, export.ErrDamaged) {
		slog.Warn("the published model is damaged, and the next one is exported whole", "error", err)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return a, errors.Join(a.Unlink(), shelve(a))
}

// stage exports a checkpoint for a store, incrementally where that is possible, unless that has been done.
func stage(ctx context.Context, models, from string) (*staged, error) {
	if s := shelf.staged; s != nil && s.models == models && s.checkpoint == from {
		if !s.incremental {
			return s, nil
		}
		if _, base, err := newest(ctx, models); err != nil || base != nil { // the gate may have taken long
			return s, err
		}
	}
	if err := unstage(); err != nil {
		return nil, err
	}
	m, _, err := artifact.NewestCheckpoint(ctx, from)
	if err != nil {
		return nil, err
	}
	j, err := artifact.CheckpointJob(m, nil)
	if err != nil {
		return nil, err
	}
	var name string
	var since *export.Manifest
	if m.Incremental() && j.Spec.From != nil {
		before, err := current(ctx, models, j.Spec.From.StateHash) // opening it checks what the export is to build on
		if err != nil {
			return nil, err
		}
		if before != nil {
			if name, since, err = newest(ctx, models); err != nil {
				return nil, err
			}
		}
	}
	if name == modelName(1) { // which so remains for a rollback, whatever happens to the files of the others
		since = nil
	}
	s := &staged{models: models, checkpoint: from, incremental: since != nil}
	if s.dir, s.remove, err = artifact.Scratch(); err != nil {
		return nil, err
	}
	if _, err := artifact.Incrementally(ctx, from, s.dir, name, since); err != nil {
		return nil, errors.Join(err, s.remove())
	}
	shelf.staged = s
	return s, nil
}

// open opens the export, unless it is open.
func (s *staged) open(ctx context.Context) (_ *export.Artifact, err error) {
	if s.model == nil {
		s.model, err = export.OpenSharing(ctx, s.dir, shelf.published)
	}
	return s.model, err
}

// judge runs the publishing gate with the models on the shelf.
func judge(ctx context.Context, c gate.Candidate, models string, once bool) (v *report.Verdict, err error) {
	if err := lockShelf(ctx); err != nil {
		return nil, err
	}
	defer shelf.Unlock()
	c.Open = func(ctx context.Context, location string) (*export.Artifact, error) {
		if location != c.Checkpoint {
			return current(ctx, models, c.Job.Spec.From.StateHash)
		}
		s, err := stage(ctx, models, location)
		if err != nil {
			return nil, err
		}
		return s.open(ctx)
	}
	if once {
		v, err = gate.JudgeOnce(ctx, c)
	} else {
		v, err = gate.Judge(ctx, c)
	}
	if err != nil || v != nil && !v.Passed {
		err = errors.Join(err, unstage())
	}
	return v, err
}

// adding has the options of add.
type adding struct {
	// dataRoot is as in Errands.
	dataRoot string
	// once says that no job is likely to follow. repair replaces a damaged model.
	once, repair bool
}

// add exports a checkpoint as a store's model of a name, unless that is there.
func add(ctx context.Context, models, name, from string, how adding) (err error) {
	once := how.once
	if err := lockShelf(ctx); err != nil {
		return err
	}
	defer shelf.Unlock()
	defer func() {
		if err = errors.Join(err, unstage()); once {
			err = errors.Join(err, shelve(nil))
		}
	}()
	to := checkpoint.Join(models, name)
	there, err := hashAt(ctx, to)
	if how.repair && (err != nil || there != "") {
		if is, unknown := broken(ctx, models, name); is || unknown != nil {
			there, err = "", unknown
		}
	}
	if err != nil {
		return err
	}
	m, _, err := artifact.NewestCheckpoint(ctx, from)
	if there != "" && (fault.IsInput(err) || checkpoint.Lost(err)) {
		return nil // the model has outlived its checkpoint
	}
	if err != nil || there == m.StateHash {
		return err
	}
	if there != "" {
		return fmt.Errorf("%s has another model, with the hash %s", to, there)
	}
	if j, err := artifact.CheckpointJob(m, nil); err != nil {
		return err
	} else if j.Spec.Budget.Serves() {
		return artifact.InScratch(func(dir string) error {
			if _, err := budget.Export(ctx, from, dir, budget.Options{Root: how.dataRoot}); err != nil {
				return err
			}
			return errors.Join((&staged{models: models, dir: dir}).store(ctx, to, once), shelve(nil))
		})
	}
	s, err := stage(ctx, models, from)
	if err != nil {
		return err
	}
	if err := s.store(ctx, to, once); err != nil {
		return err
	}
	var a *export.Artifact
	switch {
	case once:
	case bucket.IsURL(to):
		if a, err = s.open(ctx); err == nil {
			s.model = nil // its files are deleted, and last while they are open
		}
	default:
		a, err = export.OpenSharing(ctx, to, shelf.published) // the temporary directory may be in memory
	}
	if err != nil {
		return err
	}
	return shelve(a)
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
		return export.Link(s.dir, l.Path)
	}
	if err := export.Store(ctx, s.dir, to); err != nil {
		return err
	}
	m, err := export.ReadManifest(s.dir)
	if err != nil || m.Compact() || !once && !worthComparing(m) {
		return err
	}
	// Servers that have the newest model so far copy only what changes now.
	before, err := export.Locate(ctx, s.models)
	if errors.Is(err, export.ErrNone) || !once && (before >= to || l.Scheme == "file") { // the latter in a repair
		return nil
	}
	if err == nil {
		_, err = export.StoreChanges(ctx, s.dir, to, before)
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
func worthComparing(m *export.Manifest) bool {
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
