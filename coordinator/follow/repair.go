package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/coordinator/internal/continuous"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/gate"
)

// verifier remembers the files of models that this process has found intact.
var verifier = checkpoint.Verifier{Elsewhere: continuous.VerifyElsewhere}

// damage returns what is wrong with each of some models of a store, by name. The error is about reaching the store.
func damage(ctx context.Context, models string, of ...*export.Entry) (found map[string]error, err error) {
	var files []checkpoint.Base
	for _, e := range of {
		files = append(files, e.Files()...)
	}
	bad, err := verifier.Damaged(ctx, models, files)
	found = map[string]error{}
	for _, e := range of {
		if e.Manifest == nil {
			found[e.Name] = errors.New("its manifest is damaged or missing")
		}
		for _, f := range e.Files() {
			if bad[f] != nil {
				found[e.Name] = fmt.Errorf("%s has changed or is missing", f.Name)
			}
		}
	}
	return found, err
}

var _ coordinator.Repairs = Surroundings{}

// Repair implements coordinator.Repairs.
func (Surroundings) Repair(ctx context.Context, models string, kept map[string]string) (repaired []string, err error) {
	all, err := export.ReadLineage(ctx, models)
	if err != nil {
		return nil, err
	}
	var entries []*export.Entry
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(kept))) {
		if e := all.Named(name); e != nil || len(entries) == 0 { // an older one may have been deleted on purpose
			entries = append(entries, cmp.Or(e, &export.Entry{Name: name}))
		}
	}
	found, err := damage(ctx, models, entries...)
	if err != nil {
		return nil, err
	}
	needed := map[string]bool{} // the folders that intact models build on, whose files must stay
	for i, e := range entries {
		if found[e.Name] == nil {
			for _, f := range e.Files() {
				needed[path.Dir(f.Name)] = true
			}
			continue
		}
		why := errors.New("later models need its other files")
		if !needed[e.Name] {
			why = rewrite(ctx, models, e.Name, kept[e.Name])
		}
		switch {
		case why == nil:
			repaired = append(repaired, fmt.Sprintf("model %s was damaged (%v), and has been exported again as a whole", e.Name, found[e.Name]))
		case i == 0:
			return nil, fmt.Errorf("model %s is damaged (%v), and cannot be exported again: %w", e.Name, found[e.Name], why)
		default:
			slog.Warn("an older model is damaged, so a rollback will skip it", "model", e.Name, "damage", found[e.Name], "not_repaired", why)
		}
	}
	return repaired, nil
}

// rewrite exports a checkpoint as a store's model of a name, unless that is intact.
func rewrite(ctx context.Context, models, name, from string) error {
	coordinator.Delegate(ctx, &proto.Errand{Checkpoint: from, Models: models, Name: name})
	if err := add(ctx, models, name, from, adding{repair: true}); err != nil {
		return err
	}
	return gate.Copy(ctx, from, checkpoint.Join(models, name))
}

// broken reports whether a store's model of a name is damaged or incomplete.
func broken(ctx context.Context, models, name string) (bool, error) {
	m, err := export.ManifestAt(ctx, checkpoint.Join(models, name))
	if errors.Is(err, export.ErrDamaged) || errors.Is(err, export.ErrNone) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	found, err := damage(ctx, models, &export.Entry{Name: name, Manifest: m})
	return len(found) > 0, err
}

// fallback returns the latest model before an incremental one that shares no file with it, or "".
func fallback(all export.Lineage, name string) string {
	e := all.Named(name)
	if e == nil || e.Manifest == nil || !e.Manifest.Incremental() {
		return ""
	}
	folders := map[string]bool{}
	for _, f := range e.Files() {
		folders[path.Dir(f.Name)] = true
	}
	for _, other := range slices.Backward(all[:slices.Index(all, e)]) {
		if other.Manifest != nil && other.Withdrawn() == nil && !slices.ContainsFunc(other.Files(), func(f checkpoint.Base) bool { return folders[path.Dir(f.Name)] }) {
			return other.Name
		}
	}
	return ""
}
