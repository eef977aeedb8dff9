package discovery

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// Snapshot lists the files that a job began with, so that it can open its data again after their folder has grown. It is
// described in docs/formats/checkpoint.md. An empty one excludes nothing.
type Snapshot []byte

// snapshotBytesMax lets a snapshot fit into one write of the coordinator, together with its job.
const snapshotBytesMax = 768 << 10

// TakeSnapshot lists the files that the data name now, and the versions of their tables. Nothing of the files is read.
func TakeSnapshot(ctx context.Context, d job.Data, log *slog.Logger) (Snapshot, error) {
	snapshot, inTables, err := listFiles(ctx, d)
	if err != nil {
		return nil, err
	}
	encoded, err := snapshot.Encode()
	if len(encoded) <= snapshotBytesMax {
		return encoded, err
	}
	if !inTables {
		log.Warn("the job has too many files for a list of them, so no file must arrive among them until it is done")
	}
	return storage.Snapshot{storage.Versions: snapshot[storage.Versions]}.Encode()
}

// Select lists some of the files that the training split names, for a job that cannot name each. The job's training files are
// then the returned patterns.
func Select(ctx context.Context, d job.Data, names []string) (patterns []string, _ Snapshot, err error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	wanted := map[string]bool{}
	for _, name := range names {
		wanted[timespan.BareName(name)] = true
	}
	snapshot := storage.Snapshot{storage.Selection: {}}
	for _, pattern := range d.Train {
		found, err := in.Find(ctx, d.Root, pattern, d.Rules < job.RulesNormal)
		if err != nil && !errors.As(err, new(storage.None)) {
			return nil, nil, err
		}
		found = slices.DeleteFunc(found, func(f storage.File) bool {
			name := timespan.BareName(f.NameIn(d.Root, pattern))
			defer delete(wanted, name)
			return !wanted[name]
		})
		if len(found) > 0 {
			patterns = append(patterns, pattern)
			snapshot[pattern] = storage.Entries(found, d.Root, pattern)
			snapshot.AddVersions(found)
		}
	}
	// A file that is gone fails the job, which is then tried again like any other.
	for _, name := range names {
		if wanted[timespan.BareName(name)] {
			if len(patterns) == 0 {
				patterns = d.Train[:1]
			}
			snapshot[patterns[0]] = append(snapshot[patterns[0]], storage.Entry{Name: name})
		}
	}
	encoded, err := snapshot.Encode()
	if len(encoded) > snapshotBytesMax {
		encoded, err = snapshot.Shortened().Encode()
	}
	if len(encoded) > snapshotBytesMax {
		return nil, nil, &fault.InputError{Msg: fmt.Sprintf("%d files are too many for one job: compact them, or lower spec.updates.expire_days", len(names))}
	}
	return patterns, encoded, err
}

// StateOfFiles changes whenever a file that the data name arrives, changes or goes.
func StateOfFiles(ctx context.Context, d job.Data) (string, error) {
	snapshot, _, err := listFiles(ctx, d)
	if err != nil {
		return "", err
	}
	delete(snapshot, storage.Versions) // a commit may leave these files as they are
	encoded, err := snapshot.Encode()
	return fmt.Sprintf("%x", sha256.Sum256(encoded)), err
}

// listFiles returns a snapshot of any size, and whether all its files are in tables. Only the training files must be there: whoever
// needs the others reports them.
func listFiles(ctx context.Context, d job.Data) (snapshot storage.Snapshot, inTables bool, err error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	snapshot, inTables = storage.Snapshot{}, true
	for _, s := range namedFiles(d) {
		for _, pattern := range s.patterns {
			found, err := source.Find(ctx, in, d, s.setting, []string{pattern})
			if err == nil {
				snapshot[pattern] = storage.Entries(found, d.Root, pattern)
				snapshot.AddVersions(found)
				inTables = inTables && !slices.ContainsFunc(found, func(f storage.File) bool { return f.Table == nil })
			} else if s.setting == schema.SplitNames[0] || !errors.As(err, new(*fault.InputError)) {
				return nil, false, err
			}
		}
	}
	return snapshot, inTables, nil
}

// Pin returns a context under which the job's folders and patterns stand only for the files of the snapshot, and its tables
// for their versions in it.
func (s Snapshot) Pin(ctx context.Context) context.Context {
	if len(s) == 0 {
		return ctx
	}
	return storage.Pin(ctx, s)
}

// Difference names the files that were not as in the snapshot when they were last looked for under a context of Pin.
// It is empty if there are none.
func Difference(ctx context.Context) string { return storage.Difference(ctx) }

// HoldVersions returns a context under which a table stays at the version at which it is first found, except for TakeSurvey.
// It is for a command that looks at its data several times, and then ends.
func HoldVersions(ctx context.Context) context.Context { return storage.Hold(ctx) }

// PingCatalog fails if the catalog of an Iceberg table does not answer. It loads no table.
func PingCatalog(ctx context.Context, table bucket.Location) error {
	return storage.PingCatalog(ctx, table)
}

// Expired reports whether an error says that the version that a job reads has been removed from its table.
func Expired(err error) bool {
	var caused fault.Caused
	return errors.As(err, &caused) && caused.Lasts
}
