package source

import (
	"path"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// joining is a Joined for the record batches of one file.
type joining struct {
	Joined
	// number is the table's place in the job, and key the batch's column with the keys, or -1 if the file has none.
	number, key int
	columns     []joinedColumn
}

// joinedColumn is a column of the record batch that a side table has.
type joinedColumn struct {
	// to is its place in the batch, and from its place in the table. own is the place of the records' own values, which is another
	// than to only for a job.Borrowed table.
	to, from, own int
	// stored says that the file has the column too, or lists it in its first lines. The record's own value then comes first.
	stored bool
	// numbers and separator say how the model reads its values.
	numbers   bool
	separator string
}

// joinedLater stands in partitioned.columns for a column that only a side table has.
var joinedLater = &storage.Partition{Missing: true}

// planJoins finds the columns of a schema that come from side tables, and notes in f which of them the file cannot have. It returns the
// schema with the columns of the keys.
func planJoins(f *File, d job.Data, s *schema.Schema) (_ *schema.Schema, all []joining, err error) {
	if s.Tolerance == schema.AnyFormat {
		d = Refit(*f, d, append([]string{s.Label}, s.Columns...))
	}
	bare := *f
	bare.joins = nil
	own, err := ColumnNames(bare, d)
	if err != nil {
		return nil, nil, err
	}
	read := append([]string{s.Label}, s.Columns...)
	place := func(column string) int {
		if at := schema.ColumnIndex(read, column); at >= 0 {
			return at
		}
		read = append(read, column)
		return len(read) - 1
	}
	for number, join := range slices.Backward(f.joins) { // a table's key may come from an earlier table
		j := joining{Joined: join, number: number, key: -1}
		for to, name := range read {
			if (to > 0 || s.Unlabelled) && name != "" && schema.HasColumn(join.Names, name) {
				c := joinedColumn{to: to, own: to, stored: schema.HasColumn(own, name), numbers: s.ReadsNumbers(name)}
				if column, borrowed := join.own[name]; borrowed && schema.HasColumn(own, column) {
					c.own, c.stored = place(column), true
				}
				if c.from, err = schema.FindColumn(join.Names, name); err != nil {
					return nil, nil, f.Bad("the side table with the key %q: %v", join.Columns[0], err)
				}
				_, c.separator = s.Reads(name)
				j.columns = append(j.columns, c)
			}
		}
		bare.joins = f.joins[:number]
		keyless := j.storesAll() && !schema.HasColumn(withJoined(bare, own), join.On)
		if len(j.columns) == 0 || keyless && join.own == nil {
			continue
		}
		if !keyless {
			j.key = place(join.On)
		}
		for _, c := range j.columns {
			if (!c.stored || c.own != c.to) && d.Format != job.FormatJSONL { // any line of JSON may have any member
				f.joined = append(f.joined, read[c.to])
			}
		}
		all = slices.Insert(all, 0, j)
	}
	keyed := *s
	keyed.Columns = read[1:]
	return &keyed, all, nil
}

// storesAll reports whether the file was joined with the table beforehand.
func (j *joining) storesAll() bool {
	return !slices.ContainsFunc(j.columns, func(c joinedColumn) bool { return !c.stored })
}

// withJoined appends the columns of a file's side tables to the file's own.
func withJoined(f File, names []string) []string {
	for _, j := range f.joins {
		names = addColumns(slices.Clip(names), j.Names[1:])
	}
	return names
}

// withJoins makes an opened file deliver the columns of its side tables. s is the schema that planJoins has returned.
func withJoins(src Source, s *schema.Schema, joins []joining) Source {
	p, ok := src.(*partitioned)
	if !ok {
		p = &partitioned{Source: src, columns: make([]*storage.Partition, 1+len(s.Columns))}
	}
	p.joins = joins
	if dialect := jsonOf(p); dialect != nil {
		read := append([]string{s.Label}, s.Columns...)
		for _, j := range joins {
			for _, c := range j.columns {
				dialect.letLack(read[c.to])
				dialect.letLack(read[c.own])
			}
		}
	}
	return p
}

// fill gives the records the values of their rows. own has the columns before any join, with nil for those that the file cannot have.
func (j *joining) fill(columns, own []arrow.Array) cells.Matches {
	if j.key < 0 {
		for _, c := range j.columns {
			columns[c.to] = own[c.own]
		}
		return cells.Matches{Table: j.number}
	}
	keys := columns[j.key]
	keyText := cellText(keys, false)
	rows, found := make([]int32, keys.Len()), cells.Matches{Table: j.number}
	var text []byte
	for r := range rows {
		text = keyText(text[:0], r)
		key := j.ids.Key(cells.UnsafeString(text))
		if rows[r] = j.rows.Find(shard.Key(key)); rows[r] >= 0 {
			found.Listed++
		} else if key != 0 && !j.storesAll() {
			found.Unlisted = append(found.Unlisted, r)
		}
	}
	for _, c := range j.columns {
		columns[c.to] = j.merged(c, own[c.own], rows)
	}
	return found
}

// merged returns the records' own values in a column, which may be nil, and the table's values in place of the missing ones.
func (j *joining) merged(c joinedColumn, own arrow.Array, rows []int32) arrow.Array {
	if own == nil {
		return j.gatherers[c.from]()(rows)
	}
	ownText := cellText(own, c.numbers)
	texts, present, filled := make([]string, len(rows)), 0, 0
	for r, row := range rows {
		if texts[r] = string(ownText(nil, r)); j.ids.Key(texts[r]) != 0 {
			present++
		} else if texts[r] = j.cellOrMissing(row, c.from); j.ids.Key(texts[r]) != 0 {
			filled++
		}
	}
	switch {
	case filled == 0:
		return own
	case present == 0:
		return j.gatherers[c.from]()(rows)
	}
	return columnOf(len(rows), j.lists[c.from] || hasPlainLists(own), c.separator, func(r int) string { return texts[r] })
}

// JoinedType reports whether a column of a file's record batches comes only from a side table, and returns its type there. That is
// nil if the table has no value in it.
func JoinedType(src Source, column int) (_ arrow.DataType, joined bool) {
	if p, ok := src.(*partitioned); ok {
		for _, j := range p.joins {
			if i := slices.IndexFunc(j.columns, func(c joinedColumn) bool { return c.to == column && !c.stored }); i >= 0 {
				return j.types[j.columns[i].from], true
			}
		}
	}
	return nil, false
}

// OfSideTable reports whether a file that a pattern has found belongs to a side table, which may lie in the folder of the records.
func OfSideTable(d job.Data, f *storage.File, pattern string) bool {
	if len(d.SideTables) == 0 {
		return false
	}
	name := wholePath(d.Root, f.NameIn(d.Root, pattern))
	for _, t := range d.SideTables {
		for _, files := range t.Files {
			files = wholePath(d.Root, files)
			if matches, _ := path.Match(files, name); matches || name == files || strings.HasPrefix(name, files+"/") { // the job has checked the pattern
				return true
			}
		}
	}
	return false
}

// wholePath returns a file name or URL as one text, whether it is relative to the root or not. It has neither a version nor the
// settings of a store.
func wholePath(root, name string) string {
	name, _ = bucket.CutVersion(name)
	at, _, err := bucket.Locate(root, name)
	if err != nil { // reading the file reports that
		return name
	}
	return path.Join(at.Bucket, at.Path)
}
