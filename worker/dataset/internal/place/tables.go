package place

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
	"github.com/fathom-train/fathom/worker/dataset/internal/iceberg"
)

// Table is the Delta Lake or Iceberg table that a file belongs to.
type Table struct {
	// Name is where it lies, for messages.
	Name string
	*delta.Table
	// iceberg is nil for Delta Lake. locate finds the files that it names.
	iceberg *iceberg.Table
	locate  func(uri string) (bucket.Location, error)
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
		return nil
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
		if late == nil {
			return &Fault{table.Name, fmt.Sprintf("is a Delta Lake table whose data file %q is missing: copy all of the table, or repair it", p)}
		}
		late.Table, late.inTable = table, p
		w.found = append(w.found, match{*late, p})
	}
	return nil
}

// deltaTable reads the log of the table in a folder, once for the set. It returns nil if there is no table.
func (w *walk) deltaTable(root string) (*Table, error) {
	at := w.location(root)
	if known, ok := w.tables.Load(at.String()); ok {
		return known.(*Table), nil
	}
	log, err := w.list(path.Join(root, delta.LogFolder))
	if err != nil {
		return nil, err
	}
	var table *Table
	if len(log) > 0 {
		table = &Table{Name: at.Name()}
		if table.Table, err = w.replay(log); errors.Is(err, delta.ErrEmpty) {
			return nil, None{&Fault{table.Name, "is a Delta Lake table, and " + err.Error()}}
		} else if err != nil {
			return nil, blame(err, table.Name, "is a Delta Lake table, and %v")
		}
	}
	w.tables.Store(at.String(), table)
	return table, nil
}

// replay reads a table from the files of its log. A writer that dies during a checkpoint leaves an empty one, which no reader takes.
func (w *walk) replay(log []match) (*delta.Table, error) {
	files := map[string]File{}
	for _, m := range log {
		if m.Size > 0 || !strings.Contains(m.inside, ".checkpoint.") {
			files[m.inside] = m.File
		}
	}
	return delta.Replay(slices.Collect(maps.Keys(files)), func(name string, use func(io.ReaderAt, int64) error) error {
		return w.readRaw(w.ctx, files[name], use)
	})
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
