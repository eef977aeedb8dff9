package storage

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
	"github.com/fathom-train/fathom/worker/dataset/internal/iceberg"
)

// Table is the Delta Lake or Iceberg table that a file belongs to.
type Table struct {
	// Name is where it lies, for messages.
	Name string
	*loadedVersion
	// named is its entry in a Snapshot.
	named Entry
	// metadata is Entry.Metadata.
	metadata string
	// past says that Delta Lake has a newer version, so the files of this one may have been vacuumed.
	past bool
	// expired is as in a request.
	expired *Expired
	deletes iceberg.Deletes
	// newest is the version that an Iceberg table has now. It is loaded once, when a file of this version is found missing.
	newest struct {
		sync.Once
		table *Table
		err   error
	}
}

// loadedVersion is what all users of a version of a table share.
type loadedVersion struct {
	*delta.Table
	at      bucket.Location
	version string
	// source tells it from the same version of a table that has replaced this one.
	source string
	// pinnedFile is the metadata file from which it was loaded in place of the catalog, if any. A checkpoint can name any file,
	// so only jobs that name the same one share this version.
	pinnedFile string

	// iceberg is nil for Delta Lake. locate finds the files that it names, and read are those from which it was loaded.
	iceberg *iceberg.Table
	locate  func(uri string) (bucket.Location, error)
	read    []bucket.Location
}

// inNamedFolder reports whether a folder above the file is the one that was named, or lies below that.
func (m *match) inNamedFolder(folder string) bool {
	return m.inside != "" && strings.HasSuffix("/"+m.inside, "/"+relative(folder, m.slashed()))
}

// relative returns a path that lies below a folder without that folder, and the empty text for any other path.
func relative(folder, p string) string {
	if folder == "." {
		return p
	}
	if rest, ok := strings.CutPrefix(p, strings.TrimSuffix(folder, "/")+"/"); ok {
		return rest
	}
	return ""
}

// tableFolder returns the folder of the table that a Parquet file would belong to: the first one above its partitions.
func tableFolder(p string) string {
	folders := outputFolders(path.Dir(p))
	return folders[len(folders)-1]
}

// applyDelta leaves of the files of Delta Lake tables those that are part of them.
func (w *walk) applyDelta() error {
	// The folders that are tables, and whether all that is in them has been found.
	whole := map[string]bool{}
	for p, named := range w.hidden {
		if named && path.Base(p) == delta.LogFolder {
			whole[path.Dir(p)] = true
		}
	}
	for _, m := range w.found {
		if path.Ext(m.at.Path) != ".parquet" {
			continue
		}
		above, err := w.tableAbove(&m, whole)
		if err != nil {
			return err
		}
		if above != "" {
			whole[above] = false
		}
	}
	var outer []string
	for _, root := range slices.Sorted(maps.Keys(whole)) {
		if slices.ContainsFunc(outer, func(table string) bool { return relative(table, root) != "" }) {
			continue
		}
		table, err := w.deltaTable(root)
		if err == nil && table != nil {
			outer = append(outer, root)
			err = w.applyTable(root, table, whole[root])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// tableAbove returns the folder of the Delta Lake table that a file lies in, if there is one that is not yet known. Data
// files may lie in any subfolder, but so may unrelated ones, so a table further up counts only if its log has the file.
func (w *walk) tableAbove(m *match, known map[string]bool) (string, error) {
	var roots []string
	for root := m.slashed(); root != tableFolder(root); {
		root = tableFolder(root)
		if _, ok := known[root]; ok {
			return "", nil
		}
		if !m.inNamedFolder(root) { // else its log would have been passed
			roots = append(roots, root)
		}
	}
	for _, root := range roots {
		nearest := root == tableFolder(m.slashed())
		table, err := w.deltaTable(root)
		if err != nil && (nearest || !errors.As(err, new(None))) {
			return "", err
		}
		if table == nil {
			continue
		}
		p := relative(root, m.slashed())
		if _, live := table.Files[p]; live || table.Removed[p] || nearest {
			return root, nil
		}
	}
	return "", nil
}

// applyTable is applyDelta for the table in root. whole says that all of it was named.
func (w *walk) applyTable(root string, table *Table, whole bool) error {
	var kept []match
	seen := map[string]bool{}
	for _, m := range w.found {
		p := relative(root, m.slashed())
		_, live := table.Files[p]
		// With UniForm, the table also has Iceberg's metadata.
		own := path.Ext(p) == ".parquet" || delta.IsVectorFile(p) || path.Dir(p) == metadataFolder
		switch {
		case live:
			m.Table, m.inTable, seen[p] = table, p, true
		case m.Named && table.Removed[p]:
			return &Fault{m.at.Name(), "is no longer part of the Delta Lake table " + table.Name + ": name the table's folder instead of its files"}
		case p != "" && !m.Named && (whole || own):
			continue
		}
		kept = append(kept, m)
	}
	w.found = kept
	if !whole {
		return w.checkNotVacuumed(root, table, seen)
	}
	if len(table.Files) == 0 && len(kept) == 0 {
		return None{&Fault{table.Name, "is a Delta Lake table without rows"}}
	}
	for _, p := range slices.Sorted(maps.Keys(table.Files)) {
		if seen[p] {
			continue
		}
		// It may have been committed since the folder was listed, or lie in a hidden folder.
		late, err := w.stat(w.ctx, w.location(path.Join(root, p)))
		if err != nil {
			return err
		}
		if late == nil && table.past {
			return table.vacuumed(p)
		}
		if late == nil {
			return &Fault{table.Name, fmt.Sprintf("is a Delta Lake table whose data file %q is missing: copy all of the table, or repair it", p)}
		}
		late.Table, late.inTable = table, p
		w.found = append(w.found, match{*late, p})
	}
	return nil
}

// checkNotVacuumed fails if an earlier version of a table has lost a file that the name matches, and that the walk has not seen.
func (w *walk) checkNotVacuumed(root string, table *Table, seen map[string]bool) error {
	if !table.past {
		return nil
	}
	paths := []string{relative(root, strings.Join(w.pattern, "/"))}
	if _, one := table.Files[paths[0]]; !one {
		paths = slices.Sorted(maps.Keys(table.Files))
	}
	for _, p := range paths {
		if seen[p] || !covers(w.pattern, path.Join(root, p)) {
			continue
		}
		hidden, err := w.stat(w.ctx, w.location(path.Join(root, p)))
		if err != nil {
			return err
		}
		if hidden == nil {
			return table.vacuumed(p)
		}
	}
	return nil
}

func (t *Table) vacuumed(file string) error {
	return *expiredIn(t.Name, t.version, fmt.Sprintf("its data file %q is gone", file))
}

// checkPinnedTables is checkNotVacuumed for a walk that has found no file, and so no table.
func (w *walk) checkPinnedTables() error {
	for _, e := range pinnedTables(w.ctx) {
		at, _, err := bucket.Locate(w.request.root, e.Name)
		root := strings.TrimSuffix(filepath.ToSlash(at.Path), "/")
		if err != nil || at.Store() != w.at.Store() || relative(root, filepath.ToSlash(w.at.Path)+"/.") == "" {
			continue
		}
		table, err := w.deltaTable(root)
		if table == nil {
			return err
		}
		return w.checkNotVacuumed(root, table, nil)
	}
	return nil
}

// deltaTable returns the table in a folder, or nil if there is none.
func (w *walk) deltaTable(root string) (*Table, error) {
	at := w.location(root)
	return w.table(w.ctx, w.request, at, func(c choice) (*Table, error) {
		log, err := w.list(path.Join(root, delta.LogFolder))
		if err != nil || len(log) == 0 {
			return nil, err
		}
		table, err := w.replay(at, log, c)
		switch {
		case err == nil || errors.As(err, new(*Fault)):
			return table, err
		case errors.Is(err, delta.ErrEmpty):
			return nil, None{&Fault{at.Name(), "is a Delta Lake table, and " + err.Error()}}
		}
		return nil, blame(err, at.Name(), "is a Delta Lake table, and %v")
	})
}

// replay reads a version from the files of a table's log, unless the process has read the same files before. A writer that dies
// during a checkpoint leaves an empty one, which no reader takes.
func (w *walk) replay(at bucket.Location, log []match, c choice) (*Table, error) {
	files := map[string]File{}
	for _, m := range log {
		if m.Size > 0 || !strings.Contains(m.inside, ".checkpoint.") {
			files[m.inside] = m.File
		}
	}
	names, past, err := logAt(at.Name(), slices.Collect(maps.Keys(files)), c)
	if err != nil {
		return nil, err
	}
	number, needed, err := delta.Newest(names)
	if err != nil {
		return nil, err
	}
	source := sha256.New()
	for _, name := range needed {
		fmt.Fprintln(source, name, files[name].Size, files[name].Version)
	}
	v := &loadedVersion{at: at, version: strconv.FormatInt(number, 10), source: string(source.Sum(nil))}
	if known := recall(at, v.version); known != nil && known.source == v.source {
		return &Table{Name: at.Name(), loadedVersion: known, past: past}, nil
	}
	if v.Table, err = delta.Replay(names, func(name string, use func(io.ReaderAt, int64) error) error {
		return w.readRaw(w.ctx, files[name], use)
	}); err != nil {
		return nil, err
	}
	remember(v)
	return &Table{Name: at.Name(), loadedVersion: v, past: past}, nil
}

// logAt returns the names that the log of a table had at a chosen version, and whether it has a newer one.
func logAt(table string, names []string, c choice) (_ []string, past bool, err error) {
	newest, _, err := delta.Newest(names)
	if c.version == "" || err != nil {
		return names, false, err
	}
	number, err := strconv.ParseInt(c.version, 10, 64)
	if err != nil || number < 0 || number > newest {
		if c.pinned || c.held { // this may be a copy that lags, so the list of the job's files decides
			return names, false, nil
		}
		return nil, false, &Fault{table, fmt.Sprintf("is a Delta Lake table, and has no version %q: name a number up to %d", c.version, newest)}
	}
	names, whole := delta.UpTo(names, number)
	if !whole {
		return nil, false, *expiredIn(table, c.version, "its log no longer reaches back to it")
	}
	return names, number < newest, nil
}

// tablePartitions returns the columns that the log of its table gives a file, after those of the folders above the table.
func (f *File) tablePartitions(ofFolders []Partition) []Partition {
	all := slices.DeleteFunc(ofFolders, func(p Partition) bool {
		return slices.ContainsFunc(f.Table.PartitionColumns, func(c string) bool { return p.Column == c || p.Column == f.Table.StoredName(c) })
	})
	for _, column := range f.Table.PartitionColumns {
		value := f.Table.Files[f.inTable].Partition[f.Table.StoredName(column)]
		all = append(all, Partition{Column: column, Value: value, Missing: value == ""})
	}
	return all
}

// compareFiles orders files by name. The names in a table are random, so within each of its partitions the older file comes
// first. The files of a table's first version are equally old.
func compareFiles(a, b File) int {
	key := func(f *File) (name string, written int64) {
		if f.Table != nil && f.Table.Renames { // its folders are random too
			return strings.TrimSuffix(f.Name, f.inTable) + fmt.Sprint(f.Partitions), f.Table.Files[f.inTable].Written
		}
		if f.Table == nil || f.Table.Version == 0 && f.Table.iceberg == nil {
			return f.Name, 0
		}
		return strings.TrimSuffix(f.Name, path.Base(f.inTable)), f.Table.Files[f.inTable].Written
	}
	nameA, writtenA := key(&a)
	nameB, writtenB := key(&b)
	return cmp.Or(strings.Compare(nameA, nameB), cmp.Compare(writtenA, writtenB), strings.Compare(a.Name, b.Name))
}
