package place

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
)

// The folder of a Delta Lake, Hudi or Iceberg table also holds files that are no longer, or not yet, part of the table.
// Its log says which are.

// Table is the Delta Lake table that a file belongs to.
type Table struct {
	// Name is where it lies, for messages.
	Name string
	*delta.Table
}

// slashed returns the path of a file with slashes.
func (f *File) slashed() string { return filepath.ToSlash(f.at.Path) }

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
	dir := path.Dir(p)
	for strings.Contains(path.Base(dir), "=") {
		dir = path.Dir(dir)
	}
	return dir
}

// applyTables leaves of the files of tables those that are part of them, and refuses tables for which that is not known.
func (f *Files) applyTables(ctx context.Context, at bucket.Location, found []match) ([]match, error) {
	if err := checkTables(found); err != nil {
		return nil, err
	}
	// The folders that are Delta Lake tables, and whether all that is in them has been found.
	whole, probed := map[string]bool{}, map[string]bool{}
	for _, m := range found {
		if dir := path.Dir(m.slashed()); path.Base(dir) == delta.LogFolder {
			if root := path.Dir(dir); m.inNamedFolder(root) {
				whole[root] = true
			}
		}
	}
	for _, m := range found {
		p := m.slashed()
		if path.Ext(p) != ".parquet" {
			continue
		}
		root := tableFolder(p)
		if !probed[root] {
			if err := f.checkAround(ctx, &m, root); err != nil {
				return nil, err
			}
			probed[root] = true
		}
		above, err := f.tableAbove(ctx, &m, whole)
		if err != nil {
			return nil, err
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
		table, err := f.table(ctx, at, root)
		if err == nil && table != nil {
			outer = append(outer, root)
			found, err = f.applyTable(ctx, at, root, table, whole[root], found)
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// tableAbove returns the folder of the Delta Lake table that a file lies in, if there is one that is not yet known. Data
// files may lie in any subfolder, but so may unrelated ones, so a table further up counts only if its log has the file.
func (f *Files) tableAbove(ctx context.Context, m *match, known map[string]bool) (string, error) {
	var roots []string
	for root := m.slashed(); root != tableFolder(root); {
		root = tableFolder(root)
		if _, ok := known[root]; ok {
			return "", nil
		}
		if !m.inNamedFolder(root) { // else its log would have been found
			roots = append(roots, root)
		}
	}
	for _, root := range roots {
		nearest := root == tableFolder(m.slashed())
		table, err := f.table(ctx, m.at, root)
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

// applyTable is applyTables for the Delta Lake table in root. whole says that all of it was named.
func (f *Files) applyTable(ctx context.Context, at bucket.Location, root string, table *Table, whole bool, found []match) (kept []match, err error) {
	seen := map[string]bool{}
	for _, m := range found {
		p := relative(root, m.slashed())
		_, live := table.Files[p]
		named := m.slashed() == path.Clean(filepath.ToSlash(at.Path))
		switch {
		case live:
			m.Table, m.inTable, seen[p] = table, p, true
		case named && table.Removed[p]:
			return nil, &Fault{m.at.Name(), "is no longer part of the Delta Lake table " + table.Name + ": name the table's folder instead of its files"}
		case p != "" && !named && (whole || path.Ext(p) == ".parquet" || delta.IsVectorFile(p)):
			continue
		}
		kept = append(kept, m)
	}
	if !whole {
		return kept, nil
	}
	if len(table.Files) == 0 && len(kept) == 0 {
		return nil, None{&Fault{table.Name, "is a Delta Lake table without rows"}}
	}
	for _, p := range slices.Sorted(maps.Keys(table.Files)) {
		if seen[p] {
			continue
		}
		// It may have been committed since the folder was listed.
		late, err := f.list(ctx, at, path.Join(root, p), true)
		if err != nil {
			return nil, err
		}
		if len(late) == 0 {
			return nil, &Fault{table.Name, fmt.Sprintf("is a Delta Lake table whose data file %q is missing: copy all of the table, or repair it", p)}
		}
		late[0].inside, late[0].Table, late[0].inTable = p, table, p
		kept = append(kept, late[0])
	}
	return kept, nil
}

// table reads the log of the Delta Lake table in a folder, once for the set. It returns nil if there is no table.
func (f *Files) table(ctx context.Context, at bucket.Location, root string) (*Table, error) {
	at.Path = filepath.FromSlash(root)
	if known, ok := f.tables.Load(at.String()); ok {
		return known.(*Table), nil
	}
	found, err := f.list(ctx, at, path.Join(root, delta.LogFolder), false)
	if err != nil {
		return nil, err
	}
	var table *Table
	if len(found) > 0 {
		table = &Table{Name: at.Name()}
		if table.Table, err = f.replay(ctx, found); err != nil {
			var stored storageError
			if errors.As(err, &stored) {
				return nil, faultOf(stored.error)
			}
			fault := &Fault{table.Name, "is a Delta Lake table, and " + err.Error()}
			if errors.Is(err, delta.ErrEmpty) {
				return nil, None{fault}
			}
			return nil, fault
		}
	}
	f.tables.Store(at.String(), table)
	return table, nil
}

// replay reads a table from the files of its log.
func (f *Files) replay(ctx context.Context, log []match) (*delta.Table, error) {
	files := map[string]*File{}
	for i, m := range log {
		files[m.inside] = &log[i].File
	}
	return delta.Replay(slices.Collect(maps.Keys(files)), func(name string, use func(io.ReaderAt, int64) error) error {
		return f.readRaw(ctx, files[name], use)
	})
}

// readRaw calls use with a file that list has found.
func (f *Files) readRaw(ctx context.Context, file *File, use func(io.ReaderAt, int64) error) error {
	file.Name = file.at.Name()
	content, err := f.raw(ctx, file)
	if err != nil {
		return storageError{err}
	}
	in, err := content.Open()
	if err != nil {
		return storageError{err}
	}
	defer in.Close() // read only
	return use(storage{in}, in.Size())
}

// storageError is a failure to read, which is no fault of the table.
type storageError struct{ error }

// storage marks the errors of a file as storageError.
type storage struct{ io.ReaderAt }

func (s storage) ReadAt(b []byte, at int64) (int, error) {
	n, err := s.ReaderAt.ReadAt(b, at)
	if err != nil && err != io.EOF {
		err = storageError{err}
	}
	return n, err
}

// list returns the files in a folder, or one file, of the store that at is in. The path is no glob. There are none in a
// folder that may not be listed: the right to read single files is enough for those that are named.
func (f *Files) list(ctx context.Context, at bucket.Location, p string, single bool) (found []match, err error) {
	fence := bucket.FenceOf(ctx)
	at.Path = p
	if errors.Is(fence.Check(at, false), bucket.ErrOutside) {
		return nil, nil
	}
	if at.Scheme == "file" {
		if info, err := os.Stat(filepath.FromSlash(p)); err != nil || info.IsDir() == single {
			return nil, nil
		}
		return addLocal(fence, nil, filepath.FromSlash(p), "", 0)
	}
	store, err := bucket.Connect(ctx, at, f.log)
	if err != nil {
		return nil, &Fault{Msg: err.Error()}
	}
	if !single {
		p += "/"
	}
	for o, err := range store.List(ctx, p) {
		if errors.Is(err, fs.ErrPermission) {
			return nil, nil
		}
		if err != nil {
			return nil, faultOf(err)
		}
		if at.Path = o.Key; !o.Folder && (!single || o.Key == p) {
			found = append(found, match{inside: strings.TrimPrefix(o.Key, p), File: File{Size: o.Size, Version: o.Version, at: at}})
		}
	}
	return found, nil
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
		if f.Table != nil && f.Table.Mapping != nil { // its folders are random too
			return strings.TrimSuffix(f.Name, f.inTable) + fmt.Sprint(f.Partitions), f.Table.Files[f.inTable].Written
		}
		if f.Table == nil || f.Table.Version == 0 {
			return f.Name, 0
		}
		return strings.TrimSuffix(f.Name, path.Base(f.inTable)), f.Table.Files[f.inTable].Written
	}
	nameA, writtenA := key(&a)
	nameB, writtenB := key(&b)
	return cmp.Or(strings.Compare(nameA, nameB), cmp.Compare(writtenA, writtenB), strings.Compare(a.Name, b.Name))
}

// otherTables are the formats whose logs are not read: by the folder of their records and how these end, and how many a
// table may have whose files all count.
var otherTables = []struct {
	name, in, ends, export string
	harmless               int
}{
	{"a Hudi table", ".hoodie", "commit", `in Spark with spark.read.format("hudi").load(TABLE).write.parquet(FOLDER)`, 1},
	{"an Iceberg table", "metadata", ".metadata.json", `in DuckDB with COPY (FROM iceberg_scan('TABLE')) TO 'table.parquet'`, 0},
}

// checkTables refuses folders in which rows that were deleted or replaced may still be there.
func checkTables(found []match) error {
	for _, t := range otherTables {
		records := map[string]int{}
		for _, m := range found {
			p := "/" + m.slashed()
			at := strings.LastIndex(p, "/"+t.in+"/")
			// Hudi keeps its index in a table of its own.
			if at < 0 || !strings.HasSuffix(p, t.ends) || strings.Contains(p[:at], "/.hoodie/") {
				continue
			}
			if records[p[:at]]++; records[p[:at]] > t.harmless {
				m.at.Path = filepath.FromSlash(cmp.Or(strings.TrimPrefix(p[:at], "/"), "."))
				return &Fault{m.at.Name(), fmt.Sprintf("is %s, whose files may hold rows that were deleted or replaced: export it to Parquet first, for example %s; "+
					"or name its files with *.parquet if rows were only ever appended", t.name, t.export)}
			}
		}
	}
	return nil
}

// checkAround is checkTables where only a folder within a table was named, such as a partition or Iceberg's data.
func (f *Files) checkAround(ctx context.Context, m *match, root string) error {
	var folders []string
	if m.inside != "" && !m.inNamedFolder(root) {
		folders = append(folders, path.Join(root, ".hoodie"))
	}
	if m.inside != "" && path.Base(root) == "data" && !m.inNamedFolder(path.Dir(root)) {
		folders = append(folders, path.Join(path.Dir(root), "metadata"))
	}
	for _, folder := range folders {
		records, err := f.list(ctx, m.at, folder, false)
		if err == nil {
			err = checkTables(records)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
