package job

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
)

// SideTable is a table with one row for each key, such as the users or the items. A record gets the columns of its key's row.
type SideTable struct {
	// Files lists the files, globs, folders or URLs of the table.
	Files []string `json:"files"`
	// Key is the table's column with the keys, and Column the records' column with them. An empty Column is named like Key.
	Key    string `json:"key"`
	Column string `json:"column,omitempty"`
	// Rename has the names under which fields read the table's columns, where those differ from the table's own names.
	Rename map[string]string `json:"rename,omitempty"`
	// Digest is the SHA-256 of the table's copy: see Copies.
	Digest string `json:"digest,omitempty"`
	// Borrowed is set if the table is that of another model. It is no setting: see dataset.AsServed.
	Borrowed *Borrowed `json:"-"`
}

// Borrowed says where the copy of another model's side table is.
type Borrowed struct {
	Copies Copies
	// Number is the table's place in that model's job.
	Number int
	// Own has, by the name under which fields read a column of the table, the records' column whose values come first.
	Own map[string]string
}

// JoinedOn returns the records' column with the keys.
func (t SideTable) JoinedOn() string { return cmp.Or(t.Column, t.Key) }

// NameOf returns the name under which fields read a column of the table.
func (t SideTable) NameOf(column string) string { return cmp.Or(t.Rename[column], column) }

// Copies is a folder below a location with a file for each side table. A worker writes them beside the checkpoints before the
// first step, with only the columns that the model reads, and every export copies them into the artifact.
type Copies struct{ Location, Folder string }

// CopyOf returns the copy of the i-th side table, as a file below a location. ok says whether the table is read from there.
func (d Data) CopyOf(i int) (location, file string, ok bool) {
	t, at := d.SideTables[i], d.Copies
	if t.Borrowed != nil {
		at, i = t.Borrowed.Copies, t.Borrowed.Number
	}
	return at.Location, path.Join(at.Folder, SideTableFile(i)), t.Digest != "" && at.Location != ""
}

// CopiesIn returns the Copies of a job whose checkpoints lie in dir. They are zero unless the job has side tables with digests.
func (j *Job) CopiesIn(dir string) Copies {
	if len(j.Spec.Data.SideTables) == 0 || j.Spec.Data.SideTablesOpen() || dir == "" {
		return Copies{}
	}
	return Copies{dir, j.DataFolder()}
}

// SideTableFile names the copy of a job's i-th side table, beside the checkpoints and in the artifact.
func SideTableFile(i int) string { return fmt.Sprintf("side-table-%d.parquet", i) }

// SideTablesOpen reports whether the job has a side table that no worker has copied yet.
func (d Data) SideTablesOpen() bool {
	return slices.ContainsFunc(d.SideTables, func(t SideTable) bool { return t.Digest == "" })
}

// TablesOtherThan returns the first file of each side table whose copy the data of another model do not have.
func (d Data) TablesOtherThan(other Data) (files []string) {
	for _, t := range d.SideTables {
		if !slices.ContainsFunc(other.SideTables, func(known SideTable) bool { return known.Digest == t.Digest }) {
			files = append(files, t.Files[0])
		}
	}
	return files
}

// withTablesOf returns data that can also deliver the columns of another model. The copies have only this model's columns, so for
// any other column the tables' own files are read.
func (d Data) withTablesOf(other Data) Data {
	own := d.inputColumns()
	if !slices.ContainsFunc(other.inputColumns(), func(column string) bool { return !slices.Contains(own, column) }) {
		return d
	}
	d.Copies = Copies{}
	for _, t := range other.SideTables {
		if !slices.ContainsFunc(d.SideTables, func(known SideTable) bool { return known.JoinedOn() == t.JoinedOn() }) {
			d.SideTables = append(slices.Clip(d.SideTables), t)
		}
	}
	return d
}

// Files lists the files, globs, folders and URLs of the splits, the catalog and the side tables.
func (d Data) Files() []string {
	all := slices.Concat(d.Train, d.Valid, d.Test, d.Catalog)
	for _, t := range d.SideTables {
		all = append(all, t.Files...)
	}
	return all
}

// DataFolder names the folder beside the job's checkpoints in which the workers keep data: the records and counts of an event log, or
// the copies of the side tables. It is empty for other jobs.
func (j *Job) DataFolder() string {
	d := &j.Spec.Data
	if d.Events != nil {
		return j.Metadata.Name + "-" + d.Events.Digest
	}
	if len(d.SideTables) == 0 || d.SideTablesOpen() {
		return ""
	}
	sum := sha256.New()
	for _, t := range d.SideTables {
		sum.Write([]byte(t.Digest))
	}
	return fmt.Sprintf("%s-%x", j.Metadata.Name, sum.Sum(nil)[:16])
}

// sideTablesMax bounds the side tables of a job.
const sideTablesMax = 32

var sha256Text = regexp.MustCompile(`^[0-9a-f]{64}$`)

func (c *checker) sideTables(d *Data) {
	const path = "spec.data.side_tables"
	switch {
	case len(d.SideTables) == 0:
		return
	case len(d.SideTables) > sideTablesMax:
		c.fault(path, "%d tables, at most %d: join the others beforehand", len(d.SideTables), sideTablesMax)
	case d.Retrieval() != nil:
		c.fault(path, "a two-tower model takes the columns of its items from spec.data.catalog: join other tables beforehand")
	}
	c.needsColumns(path, d)
	for i, t := range d.SideTables {
		isBad := func(file string) bool {
			_, err := filepath.Match(file, "")
			return err != nil || file == ""
		}
		if len(t.Files) == 0 || slices.ContainsFunc(t.Files, isBad) {
			c.fault(at(path, i)+".files", "want a list of file names or globs")
		}
		if slices.Contains(d.LabelColumns(), t.JoinedOn()) {
			c.fault(at(path, i)+".column", "%q is a label, so the model would see the answer", short(t.JoinedOn()))
		}
		if t.Digest != "" && !sha256Text.MatchString(t.Digest) {
			c.fault(at(path, i)+".digest", "%q is no SHA-256: leave it out", short(t.Digest))
		}
	}
}

var sideTableRules = map[string]rule{
	"spec.data.side_tables":          means("[Tables that are joined to the records](side-tables.md), such as the users and the items. Fields read their columns like those of the records."),
	"spec.data.side_tables[]":        means("One side table."),
	"spec.data.side_tables[].files":  means("The files, globs, folders or URLs of the table, in any format with named columns."),
	"spec.data.side_tables[].key":    means("The table's column with the keys. No key may be there twice.").mustBeGiven(),
	"spec.data.side_tables[].column": means("The records' column with the keys. It may come from an earlier side table.").byDefault("named like `key`"),
	"spec.data.side_tables[].rename": means("Other names for columns of the table, such as `{country: item_country}`.").byDefault("none"),
	"spec.data.side_tables[].digest": means("The checksum of the rows and columns that the model was trained with. It is filled in; leave it out.").byDefault("none"),
}
