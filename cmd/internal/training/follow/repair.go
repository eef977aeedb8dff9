package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/training/checkpoints"
	"github.com/fathom-train/fathom/cmd/internal/training/gate"
	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
)

// A file is read again when it has been written. Disks also decay without that, so it is trusted for only a second for every
// trustedBytes, and for a day at most. A bucket has checksums of its own, and reading it may cost money.
const trustedBytes, trustedMax = 100 << 10, 24 * time.Hour

// trusted has the files that this process has found intact, by their location, stamp and checksum, and until when.
var trusted = struct {
	sync.Mutex
	until map[[3]string]time.Time
}{until: map[[3]string]time.Time{}}

// damage returns what is wrong with each of some models of a store, by name. The error is about reaching the store.
func damage(ctx context.Context, models string, of ...*export.Entry) (found map[string]error, err error) {
	trusted.Lock()
	maps.DeleteFunc(trusted.until, func(_ [3]string, until time.Time) bool { return time.Now().After(until) })
	trusted.Unlock()
	found = map[string]error{}
	return found, checkpoints.WithBucket(ctx, models, func(b checkpoint.Bucket) error {
		stamps, err := checkpoint.Stamps(ctx, b)
		if err != nil {
			return err
		}
		verdicts := map[[2]string]error{} // models share files
		for _, e := range of {
			if e.Manifest == nil {
				found[e.Name] = errors.New("its manifest is damaged or missing")
			}
			for _, f := range e.Files() {
				key := [2]string{f.Name, f.SHA256}
				if _, known := verdicts[key]; !known {
					verdicts[key] = verify(ctx, b, models, stamps[f.Name], f)
				}
				if err := verdicts[key]; errors.Is(err, checkpoint.ErrDamaged) || errors.Is(err, fs.ErrNotExist) {
					found[e.Name] = err
				} else if err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// verify compares a file with its checksum, unless it is trusted.
func verify(ctx context.Context, b checkpoint.Bucket, models, stamp string, f checkpoint.File) error {
	key := [3]string{checkpoint.Join(models, f.Name), stamp, f.SHA256}
	trusted.Lock()
	_, known := trusted.until[key]
	trusted.Unlock()
	if known {
		return nil
	}
	r, err := checkpoint.OpenFile(ctx, b, "", f)
	if err != nil {
		return err
	}
	defer r.Close() // read only
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	period := trustedMax
	if !bucket.IsURL(models) {
		period = min(period, time.Duration(f.Bytes/trustedBytes)*time.Second)
	}
	trusted.Lock()
	defer trusted.Unlock()
	trusted.until[key] = time.Now().Add(period)
	return nil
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
		if other.Manifest != nil && other.Withdrawn() == nil && !slices.ContainsFunc(other.Files(), func(f checkpoint.File) bool { return folders[path.Dir(f.Name)] }) {
			return other.Name
		}
	}
	return ""
}
