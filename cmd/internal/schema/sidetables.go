package schema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// keyRecords is how many records of a table are looked at to find a key.
const keyRecords = 20_000

// namedTable is one or several of the files and folders that the user has named, all with the same columns.
type namedTable struct {
	// data says how they are read.
	data job.Data
	*preview.Table
}

// joinSideTables moves the side tables out of the training files, and finds the keys that the user has not named. It returns what
// the user should know.
func joinSideTables(ctx context.Context, o *Options) (remarks []string, err error) {
	if o.Events {
		return nil, nil
	}
	pending := o.Data.SideTables
	named, folder := o.entries()
	named = slices.DeleteFunc(named, func(entry string) bool {
		return slices.ContainsFunc(pending, func(t job.SideTable) bool { return hasPath(t.Files, pathOf(entry)) })
	})
	if len(pending) == 0 && len(named) < 2 {
		return nil, nil
	}
	records, sides := o.divideTables(ctx, named)
	if len(pending)+len(sides) == 0 {
		return nil, nil
	}
	if records.Table == nil { // reading them reports why
		records.data = o.Data
		records.data.SideTables = nil
		if records.data, err = preview.Recognise(ctx, records.data); err != nil {
			return nil, err
		}
	}
	for _, t := range sides {
		pending = append(pending, job.SideTable{Files: t.data.Train})
	}
	if remarks, err = o.findKeys(ctx, &records.data, pending); err != nil {
		return nil, err
	}
	o.Data.SideTables = records.data.SideTables
	rest := slices.DeleteFunc(named, func(entry string) bool {
		return slices.ContainsFunc(o.Data.SideTables, func(t job.SideTable) bool { return slices.Contains(t.Files, entry) })
	})
	// A folder stays the training files, because more may arrive there. Its readers leave the side tables out.
	if !folder || len(rest) == 1 && isFolder(o.local(rest[0])) {
		o.Data.Train = rest
		findSplitsBelow(&o.Data)
	}
	return remarks, nil
}

// hasPath reports whether one of some files or folders has one of some paths.
func hasPath(files []string, paths ...string) bool {
	return slices.ContainsFunc(files, func(file string) bool { return slices.Contains(paths, pathOf(file)) })
}

// local returns the name of a file of the data as it is seen from the current directory.
func (o *Options) local(file string) string {
	if filepath.IsAbs(file) || bucket.IsURL(file) || bucket.IsURL(o.Data.Root) {
		return file
	}
	return filepath.Join(o.Data.Root, file)
}

func isFolder(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// entries returns the files and folders that the user has named for training, or the contents of the only folder.
func (o *Options) entries() (named []string, folder bool) {
	if len(o.Data.Train) > 1 || len(o.Named) == 0 || !isFolder(o.local(o.Named[0])) {
		return slices.Clone(o.Data.Train), false
	}
	dir := o.Named[0]
	if isFolder(filepath.Join(o.local(dir), "_delta_log")) || isFolder(filepath.Join(o.local(dir), "metadata")) { // one table
		return []string{dir}, true
	}
	for _, entry := range entries(o.local(dir)) {
		named = append(named, filepath.Join(dir, filepath.Base(entry)))
	}
	return named, true
}

var digits = regexp.MustCompile(`\d+`)

// entriesLooked is the most entries that are all looked at. Among more, names that differ only in digits are parts of one table.
const entriesLooked = 8

// divideTables tells the records from the side tables. The records have the label, or else the most rows. A side table lacks at
// least half of their columns and has others, so it is no part of them from before a change of their columns.
func (o *Options) divideTables(ctx context.Context, named []string) (records namedTable, sides []namedTable) {
	var parts [][]string
	byName := map[string]int{}
	for _, entry := range named {
		name := entry
		if len(named) > entriesLooked {
			name, _, _ = strings.Cut(digits.ReplaceAllString(entry, "0"), "part-0") // Spark adds random letters
		}
		if _, seen := byName[name]; !seen {
			byName[name], parts = len(parts), append(parts, nil)
		}
		parts[byName[name]] = append(parts[byName[name]], entry)
	}
	parts = slices.DeleteFunc(parts, func(files []string) bool { return splitOf(files[0]) > 0 || strings.Contains(path.Base(files[0]), "=") })
	if len(parts) < 2 || len(parts) > 4*entriesLooked {
		return records, nil
	}
	var tables []namedTable
	for _, files := range parts {
		t, err := o.lookAtTable(ctx, files, 1)
		if err != nil { // such as a README; if it is among the training files, reading those says what is wrong
			continue
		}
		if i := slices.IndexFunc(tables, func(other namedTable) bool { return slices.Equal(other.Columns, t.Columns) }); i >= 0 {
			tables[i].data.Train = slices.Concat(tables[i].data.Train, files)
			tables[i].Estimated += t.Estimated
		} else {
			tables = append(tables, t)
		}
	}
	if len(tables) < 2 {
		return records, nil
	}
	rank := func(t namedTable) (n int) {
		if slices.ContainsFunc(t.Columns, o.namesLabel) {
			n += 2
		}
		if splitOf(t.data.Train[0]) == 0 {
			n++
		}
		return n
	}
	records = slices.MaxFunc(tables, func(a, b namedTable) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Estimated, b.Estimated)) })
	return records, slices.DeleteFunc(tables, func(t namedTable) bool {
		shared := count(t.Columns, func(name string) bool { return slices.Contains(records.Columns, name) })
		headless := t.data.Header != nil && !*t.data.Header
		return shared == len(t.Columns) || 2*shared > len(records.Columns) || len(t.Columns) < 2 || headless
	})
}

// namesLabel reports whether a column is the label by its name alone.
func (o *Options) namesLabel(column string) bool {
	if o.Label != "" {
		return column == o.Label || slices.Contains(o.MoreLabels, column)
	}
	return slices.Contains(labelNames, bareName(column)) || slices.Contains(outcomes, bareName(column))
}

// lookAtTable reads some rows of files whose format may differ from that of the others.
func (o *Options) lookAtTable(ctx context.Context, files []string, rows int) (t namedTable, err error) {
	t.data = o.Data
	t.data.Train, t.data.Valid, t.data.Test, t.data.SideTables = files, nil, nil, nil
	if t.data, err = preview.Recognise(ctx, t.data); err != nil {
		return t, err
	}
	if !job.FormatNamed(t.data.Format).Columns {
		return t, fault.Input(fmt.Errorf("%s has no named columns", files[0]))
	}
	t.Table, err = preview.LookAt(ctx, t.data, "train", rows)
	return t, err
}

// noKey is the error of a table that shares no values with the records.
type noKey struct{ error }

// findKeys adds the pending tables to the side tables of the records. A table's key may be a column of another one.
func (o *Options) findKeys(ctx context.Context, records *job.Data, pending []job.SideTable) (remarks []string, err error) {
	for waiting := 0; len(pending) > 0; pending = pending[1:] {
		remark, err := o.join(ctx, records, pending[0])
		switch file := pathOf(pending[0].Files[0]); {
		case err == nil:
			remarks, waiting = append(remarks, remark...), 0
		case !errors.As(err, new(noKey)):
			return nil, err
		case waiting < len(pending)-1:
			pending = append(pending, pending[0])
			waiting++
		case pending[0].Column == "" && !hasPath(o.Data.Train, file, path.Dir(file)): // it lies beside the splits
			remarks = append(remarks, fmt.Sprintf("left out %s: it has no key in common with the records", pending[0].Files[0]))
		default:
			return nil, fault.Input(err)
		}
	}
	return remarks, nil
}

// join adds a table to the side tables of the records, with its key.
func (o *Options) join(ctx context.Context, records *job.Data, side job.SideTable) (remarks []string, err error) {
	seen, err := preview.LookAt(ctx, *records, "train", keyRecords)
	if err != nil {
		return nil, err
	}
	table, err := o.lookAtTable(ctx, side.Files, keyRecords)
	if err != nil {
		return nil, err
	}
	file := side.Files[0]
	own, keyed := columnsOf(seen, records.Format), keyedTable{table.data, columnsOf(table.Table, table.data.Format)}
	own = slices.DeleteFunc(own, func(c *column) bool { return o.namesLabel(c.name) })
	if side.Key != "" {
		side.Column = side.JoinedOn()
	}
	if own, err = only(own, side.Column); err != nil {
		return nil, fault.Input(fmt.Errorf("the records, which %s is to join: %w", file, err))
	}
	if keyed.columns, err = only(keyed.columns, side.Key); err != nil {
		return nil, fault.Input(fmt.Errorf("the side table %s: %w", file, err))
	}
	found, err := keyed.findKey(ctx, own, side.Column != "")
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0 && side.Column != "":
		return nil, noKey{fmt.Errorf("no value of %s is a key of %s, whose columns are %s: name the two columns that have the same ids",
			quote(side.Column), file, some(table.Columns, 12))}
	case len(found) == 0:
		return nil, noKey{fmt.Errorf("%s has other columns than %s, and no key in common with it: leave it out, or name the key with --join COLUMN=%s:KEY",
			file, records.Train[0], text.Shell(file))}
	case len(found) > 1:
		var ways []string
		for _, m := range found {
			ways = append(ways, fmt.Sprintf("--join %s (%s)", text.Shell(m.column.name+"="+file+":"+m.key.name), m.describe()))
		}
		return nil, fault.Input(fmt.Errorf("%s can be joined in several ways; name each that is meant: %s", file, some(ways, 4)))
	}
	side.Key, side.Column = found[0].key.name, found[0].column.name
	remarks = []string{fmt.Sprintf("side table %s: %s", file, found[0].describe())}
	remarks = append(remarks, o.rename(&side, table.Columns, seen)...)
	records.SideTables = append(records.SideTables, side)
	return remarks, nil
}

// only returns the column with a name, or all columns if the name is empty.
func only(columns []*column, name string) ([]*column, error) {
	if name == "" {
		return columns, nil
	}
	if c := columnNamed(columns, name); c != nil {
		return []*column{c}, nil
	}
	return nil, fmt.Errorf("there is no column %q; the columns are %s", name, names(columns))
}

// rename gives other names to the columns of a side table that are named like a label, or like a column of an earlier side table.
func (o *Options) rename(side *job.SideTable, columns []string, records *preview.Table) (remarks []string) {
	prefix := cmp.Or(strings.TrimSuffix(strings.Join(wordsOf(side.Column), "_"), "_id"), "side")
	var shared []string
	for _, name := range columns {
		switch {
		case name == side.Key || !slices.Contains(records.Columns, side.NameOf(name)):
		case slices.Contains(records.Joined, name) || o.namesLabel(name) || name == side.Column:
			if side.Rename == nil {
				side.Rename = map[string]string{}
			}
			side.Rename[name] = prefix + "_" + name
		default:
			shared = append(shared, quote(name))
		}
	}
	if len(shared) > 0 {
		remarks = append(remarks, fmt.Sprintf("the records have %s too, so %s only fills their gaps", some(shared, 4), side.Files[0]))
	}
	return remarks
}

// stemOf returns the name of a file or folder without its endings.
func stemOf(file string) string {
	stem, _, _ := strings.Cut(path.Base(pathOf(file)), ".")
	return stem
}

// writeSideTables writes them within spec.data.
func (d *Draft) writeSideTables(w *writer) {
	if len(d.data.SideTables) == 0 {
		return
	}
	w.line(2, "# The model stores the keys of these tables and the columns that its fields read, so a request needs only the keys.")
	w.line(2, "side_tables:")
	for _, t := range d.data.SideTables {
		line := fmt.Sprintf("- {files: %s, key: %s", list(t.Files), quote(t.Key))
		if t.JoinedOn() != t.Key {
			line += ", column: " + quote(t.Column)
		}
		var renamed []string
		for _, name := range slices.Sorted(maps.Keys(t.Rename)) {
			renamed = append(renamed, quote(name)+": "+quote(t.Rename[name]))
		}
		if len(renamed) > 0 {
			line += ", rename: {" + strings.Join(renamed, ", ") + "}"
		}
		w.line(3, line+"}")
	}
}
