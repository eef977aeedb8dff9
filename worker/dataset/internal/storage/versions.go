package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/ps/bucket"
)

// request is one call of Find.
type request struct {
	// name lacks the version that it has asked for.
	root, name, version string
	// expired is set if a table has lost the version that the job began with, and its newest one was read instead.
	expired *Expired
}

// Expired is the fault of a version that has been removed from its table. No wait brings it back.
type Expired struct{ *Fault }

func (e Expired) Unwrap() error { return e.Fault }

// expiredIn returns the fault of a version that has lost something.
func expiredIn(table, version, lost string) *Expired {
	return &Expired{&Fault{table, fmt.Sprintf("its version %s has been vacuumed or has expired, because %s: train on a newer version, "+
		"and keep versions for longer than a job may take", version, lost)}}
}

// expiredWith returns Expired if a read has failed because a data file or its deletes are gone, and the table has since replaced
// them. It returns an outage that keeps it from knowing, and otherwise nil. what precedes the data file's name in the message.
func (f *Files) expiredWith(ctx context.Context, file *File, what string, failure error) error {
	if !isGone(failure) {
		return nil
	}
	table := file.Table
	replaced := table.past
	if table.iceberg != nil {
		newest := &table.newest
		newest.Do(func() { newest.table, newest.err = f.icebergTable(file.allowlist.Around(ctx), table.at, choice{}) })
		if bucket.Passing(newest.err, false) {
			return newest.err
		}
		if newest.err == nil { // otherwise all of the table may be away, as on a volume that is not mounted
			now, live := newest.table.Files[file.inTable]
			replaced = !live || now.Vector != table.Files[file.inTable].Vector
		}
	}
	if !replaced {
		return nil
	}
	return *expiredIn(table.Name, table.version, fmt.Sprintf("%s %q is gone", what, file.inTable))
}

// isGone reports whether a read has failed because a file that a table names is not there.
func isGone(err error) bool { return errors.As(err, new(missing)) || errors.Is(err, fs.ErrNotExist) }

// nameOf names a table as the job would. Its root may differ between machines.
func (r *request) nameOf(table bucket.Location) string {
	name := nameIn(table, r.root, r.name)
	if at, _, err := bucket.Locate(r.root, name); err != nil || at.Name() != table.Name() { // it lies above a root in a store
		return table.String()
	}
	return name
}

// choice is the version at which a table is to be read.
type choice struct {
	// version is empty for the newest one.
	version string
	// metadata is Entry.Metadata.
	metadata string
	// pinned says that a job has begun with it, and held that the context has met it before.
	pinned, held bool
}

// choose returns the version that the context has for a table, or else the one that the name asks for.
func (r *request) choose(ctx context.Context, table bucket.Location) choice {
	name := r.nameOf(table)
	for _, e := range pinnedTables(ctx) {
		if e.Name == name && e.Asked == r.version {
			return choice{version: e.At, metadata: e.Metadata, pinned: true}
		}
	}
	if met, _ := ctx.Value(holdKey{}).(*sync.Map); met != nil {
		if held, ok := met.Load(r.keyOf(table)); ok {
			return held.(choice)
		}
	}
	return choice{version: r.version}
}

func (r *request) keyOf(table bucket.Location) string {
	return bucket.WithVersion(table.String(), r.version)
}

// table returns the table at a location, or nil if there is none. It calls load once for the set, and a second time for what the
// name asks for if the table lacks the version of the context. load returns Expired for a version that the table lacks.
func (f *Files) table(ctx context.Context, r *request, at bucket.Location, load func(choice) (*Table, error)) (*Table, error) {
	known, ok := f.tables.Load(r.keyOf(at))
	if !ok {
		c := r.choose(ctx, at)
		table, err := load(c)
		lacking, lacks := err.(Expired)
		if lacks && (c.pinned || c.held) {
			table, err = load(choice{version: r.version})
		}
		if lacks && c.pinned && (err == nil || isNone(err)) {
			r.expired = &lacking
		}
		if err != nil {
			return nil, err
		}
		if table != nil {
			table.named, table.expired = Entry{Name: r.nameOf(at), Asked: r.version, At: table.version, Metadata: table.metadata}, r.expired
			if met, _ := ctx.Value(holdKey{}).(*sync.Map); met != nil {
				met.LoadOrStore(r.keyOf(at), choice{version: table.version, metadata: table.metadata, held: true})
			}
		}
		known, _ = f.tables.LoadOrStore(r.keyOf(at), table)
	}
	table := known.(*Table)
	if table != nil && table.expired != nil {
		r.expired = table.expired
	}
	return table, nil
}

type holdKey struct{}

// Hold is discovery.HoldVersions.
func Hold(ctx context.Context) context.Context {
	return context.WithValue(ctx, holdKey{}, new(sync.Map))
}

// Release undoes Hold.
func Release(ctx context.Context) context.Context {
	return context.WithValue(ctx, holdKey{}, (*sync.Map)(nil))
}

// versionsKept is enough for the splits and the catalog of a job.
const versionsKept = 4

// loaded has the versions that the process has used last, the most recent first. A version never changes.
var loaded struct {
	sync.Mutex
	all []*loadedVersion
}

// recall returns a loaded version of a table, or nil.
func recall(at bucket.Location, version string) *loadedVersion {
	loaded.Lock()
	defer loaded.Unlock()
	i := slices.IndexFunc(loaded.all, func(v *loadedVersion) bool { return v.at == at && v.version == version })
	if i < 0 {
		return nil
	}
	v := loaded.all[i]
	loaded.all = slices.Insert(slices.Delete(loaded.all, i, i+1), 0, v)
	return v
}

// remember replaces what the process has of a version.
func remember(v *loadedVersion) {
	loaded.Lock()
	defer loaded.Unlock()
	loaded.all = slices.DeleteFunc(loaded.all, func(other *loadedVersion) bool { return other.at == v.at && other.version == v.version })
	loaded.all = slices.Insert(loaded.all, 0, v)
	loaded.all = slices.Delete(loaded.all, min(len(loaded.all), versionsKept), len(loaded.all))
}
