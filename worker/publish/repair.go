package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Repair implements follower.Storage.
func (p *Publisher) Repair(ctx context.Context, models string, kept map[string]string) (repaired []string, err error) {
	line := artifact.LineAt(models)
	models = line.Store
	all, err := artifact.ReadLineage(ctx, models)
	if err != nil {
		return nil, err
	}
	var entries []*artifact.Entry
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(kept))) {
		if e := all.Named(name); e != nil || len(entries) == 0 { // an older one may have been deleted on purpose
			entries = append(entries, cmp.Or(e, &artifact.Entry{Name: name}))
		}
	}
	found, err := p.exporter.Damage(ctx, models, entries...)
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
			why = p.addToLine(ctx, line, e.Name, kept[e.Name])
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

// fallback returns the latest model before an incremental one that shares no file with it, or "".
func fallback(all artifact.Lineage, name string) string {
	e := all.Named(name)
	if e == nil || e.Manifest == nil || !e.Manifest.Incremental() {
		return ""
	}
	folders := map[string]bool{}
	for _, f := range e.Files() {
		folders[path.Dir(f.Name)] = true
	}
	for _, other := range slices.Backward(all[:slices.Index(all, e)]) {
		if other.Manifest != nil && !other.Staged && other.Withdrawn() == nil && !slices.ContainsFunc(other.Files(), func(f checkpoint.Base) bool { return folders[path.Dir(f.Name)] }) {
			return other.Name
		}
	}
	return ""
}
