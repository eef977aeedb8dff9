package source

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"
	"weak"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// SideTable is a job.SideTable in memory. Its columns have the names of its files. It is safe for concurrent use.
type SideTable struct {
	Grid
	// types has the type that the files give each column, or nil where they give none.
	types []arrow.DataType
	ids   IDs
	rows  numbering.Keys
	// lists says which columns have lists, whose cells are JSON.
	lists []bool
	// gatherers make the columns of record batches: see newGatherer.
	gatherers []func() gatherer
}

// Rows returns the row of each key, or -1. It hashes all keys first, so that the processor waits for many slots at once.
func (t *SideTable) Rows(n int, key func(record int) string) []int {
	hashes, rows := make([]shard.Key, n), make([]int, n)
	for record := range hashes {
		hashes[record] = shard.Key(t.ids.Key(key(record)))
	}
	for record, hash := range hashes {
		rows[record] = int(t.rows.Find(hash))
	}
	return rows
}

// IDs returns what tells the table's keys and values apart.
func (t *SideTable) IDs() IDs { return t.ids }

// HasLists reports whether the cells of a column are lists.
func (t *SideTable) HasLists(column int) bool { return t.lists[column] }

// Joined is a side table as a job joins it.
type Joined struct {
	*SideTable
	// On is the records' column with the keys, and Names has what fields call each column of the table. The first is empty, because
	// the records have the key already.
	On    string
	Names []string
	// own is job.Borrowed.Own, or nil.
	own map[string]string
}

// Joins reads the side tables of a job, unless this process has them in memory.
func Joins(ctx context.Context, d job.Data) (all []Joined, err error) {
	given := map[string]int{}
	for i, spec := range d.SideTables {
		t, err := loadSideTable(ctx, d, i)
		if err != nil {
			return nil, fmt.Errorf("the side table %s: %w", show.Clip(spec.Files[0], 200), err)
		}
		j := Joined{SideTable: t, On: spec.JoinedOn(), Names: make([]string, len(t.Columns))}
		if spec.Borrowed != nil {
			j.own = spec.Borrowed.Own
		}
		for c := 1; c < len(t.Columns); c++ {
			j.Names[c] = spec.NameOf(t.Columns[c])
			if other, twice := given[j.Names[c]]; twice {
				const msg = "the side tables %s and %s both have a column %q: give one of them another name, as in rename: {%[3]s: other_%[3]s}"
				return nil, &fault.InputError{Msg: fmt.Sprintf(msg, d.SideTables[other].Files[0], spec.Files[0], j.Names[c])}
			}
			given[j.Names[c]] = i
		}
		all = append(all, j)
	}
	return all, nil
}

// tableReading says how the files of a side table are read.
type tableReading struct {
	spec  job.SideTable
	data  job.Data
	files []File
	// model is the schema of the job, which is nil while that has no inputs yet. Every column is then read.
	model *schema.Schema
	// wanted names the columns that the job reads from any table.
	wanted []string
}

// loadSideTable reads the copy of a job's i-th side table if there is one, and otherwise the table's own files.
func loadSideTable(ctx context.Context, d job.Data, i int) (_ *SideTable, err error) {
	r := tableReading{spec: d.SideTables[i], data: d}
	r.data.SideTables, r.data.TestShare, r.data.Header, r.data.Scored = nil, job.Share{}, nil, nil
	patterns, name := r.spec.Files, fmt.Sprint(d.Rules, d.Missing)
	in := QuietFiles()
	defer in.Close() // read only
	setting := SideTableSetting(i)
	location, file, copied := d.CopyOf(i)
	if copied {
		r.data = job.Data{Rules: d.Rules, Missing: d.Missing, Root: location, Format: job.FormatParquet}
		patterns, name = []string{file}, name+r.spec.Digest
	} else {
		found, err := Find(ctx, in, r.data, setting, patterns)
		if err != nil {
			return nil, err
		}
		if err := r.want(d); err != nil {
			return nil, err
		}
		name += fmt.Sprint(r.spec, r.wanted, d.Fields, d.Dense, d.Delimiter, d.Quotes, d.Decimal, d.Encoding)
		for _, f := range found {
			vector, _ := f.Vector()
			name += fmt.Sprint(f.Name, f.Size, f.Version, vector)
		}
	}
	return sideTables.get(name, func() (*SideTable, error) {
		if r.files, err = SomeFiles(ctx, in, r.data, setting, patterns, math.MaxInt); err != nil {
			return nil, err
		}
		if r.files = slices.DeleteFunc(r.files, func(f File) bool { return f.IsEmptyPart() }); len(r.files) == 0 {
			return nil, errNoRows
		}
		if copied {
			if err := verifyCopy(r.files[0], r.spec.Digest); err != nil {
				return nil, err
			}
		}
		return r.read(ctx)
	})
}

var errNoRows = &fault.InputError{Msg: "it has no rows"}

// want notes what the job reads. Other columns take no memory, and never get into a model's artifact.
func (r *tableReading) want(d job.Data) (err error) {
	if len(d.Fields) == 0 {
		return nil
	}
	for _, f := range d.ResolvedFields() {
		r.wanted = append(r.wanted, f.Columns()...)
	}
	for _, in := range d.Dense {
		r.wanted = append(r.wanted, cmp.Or(in.Column, in.Name))
	}
	for _, t := range d.SideTables {
		r.wanted = append(r.wanted, t.JoinedOn())
	}
	if r.wanted = slices.Concat(r.wanted, d.Identity.Columns, d.Shown, []string{d.Group, d.Weight}); d.Holdout != nil {
		r.wanted = append(r.wanted, d.Holdout.Group)
	}
	r.model, err = schema.New(d, d.ResolvedFields())
	return err
}

func verifyCopy(f File, digest string) error {
	in, err := f.Open()
	if err != nil {
		return err
	}
	defer in.Close() // read only
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(in, 0, f.Size)); err != nil {
		return err
	}
	if fmt.Sprintf("%x", sum.Sum(nil)) != digest {
		return f.Bad("the copy differs from its checksum: restore it, or train again")
	}
	return nil
}

// sideTables shares the tables of a process between its readers, and between the versions of a served model.
var sideTables = tableCache{tables: map[string]weak.Pointer[SideTable]{}}

type tableCache struct {
	mu     sync.Mutex // is held while a table is read, so that none is read twice at once
	tables map[string]weak.Pointer[SideTable]
}

// lingering is how long a table that nobody uses stays in memory. A command opens its data several times.
const lingering = 30 * time.Second

func (c *tableCache) get(name string, read func() (*SideTable, error)) (t *SideTable, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t = c.tables[name].Value(); t == nil {
		if t, err = read(); err != nil {
			return nil, err
		}
		maps.DeleteFunc(c.tables, func(_ string, p weak.Pointer[SideTable]) bool { return p.Value() == nil })
		c.tables[name] = weak.Make(t)
	}
	time.AfterFunc(lingering, func() { runtime.KeepAlive(t) })
	return t, nil
}

// read reads the key and the wanted columns of the files.
func (r *tableReading) read(ctx context.Context) (_ *SideTable, err error) {
	if r.data, err = Fit(r.files[0], r.data, []string{r.spec.Key}); err != nil {
		return nil, err
	}
	t := &SideTable{ids: IDs{normal.New(r.data.Missing, r.data.Rules)}}
	if t.Columns, err = r.columns(); err != nil {
		return nil, err
	}
	t.types, t.lists = make([]arrow.DataType, len(t.Columns)), make([]bool, len(t.Columns))
	opened, err := OpenTexts(ctx, r.data, t.Columns, r.files, schema.AbsentColumns)
	if err != nil {
		return nil, err
	}
	limit := machine.HeapMax() / 4 // this leaves room for reading a table, and for a newer table beside the one in service
	for _, src := range opened.Sources {
		err := ReadAll(ctx, src, func(batch *cells.Records) error {
			if err := r.add(t, opened, batch); err != nil {
				return err
			}
			if bytes := t.Bytes(); bytes > limit {
				const msg = "its first %s rows take %s MiB, and a side table may take a quarter of the memory, which is %s MiB: " +
					"read fewer of its columns, or join it beforehand"
				return &fault.InputError{Msg: fmt.Sprintf(msg, show.Grouped(t.Len()), show.Grouped(bytes>>20), show.Grouped(limit>>20))}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if t.Len() == 0 {
		return nil, errNoRows
	}
	t.Trim()
	for c := range t.Columns {
		t.gatherers = append(t.gatherers, sync.OnceValue(func() gatherer { return t.newGatherer(c) }))
	}
	return t, nil
}

// Bytes is about the memory of the table, with its index and its gatherers.
func (t *SideTable) Bytes() int64 {
	return int64(len(t.text)) + 12*int64(len(t.ends)) + t.rows.Bytes()
}

// columns lists the key, and then the wanted columns that the files have.
func (r *tableReading) columns() ([]string, error) {
	usable, _, err := UnionColumns(r.files, r.data)
	if err != nil {
		return nil, err
	}
	key, err := schema.FindColumn(usable, r.spec.Key)
	if err != nil {
		return nil, r.files[0].Bad("its key: %v", err)
	}
	columns := []string{usable[key]}
	for _, name := range slices.Concat(usable, structsAround(usable)) {
		wanted := schema.HasColumn(r.wanted, r.spec.NameOf(name))
		if name != "" && !slices.Contains(columns, name) && (wanted || r.model == nil && slices.Contains(usable, name)) {
			columns = append(columns, name)
		}
	}
	return columns, nil
}

// add appends the rows of a record batch. A row without a key is left out, because no record can have it.
func (r *tableReading) add(t *SideTable, opened *Texts, batch *cells.Records) (err error) {
	if len(batch.Broken) > 0 {
		return batch.Bad(batch.Broken[0].Row, -1, "%s", batch.Broken[0].Msg)
	}
	texts, numbers := make([]func([]byte, int) []byte, len(t.Columns)), make([]bool, len(t.Columns))
	for c, name := range t.Columns {
		a := opened.Column(batch, c)
		numbers[c] = c > 0 && r.model != nil && r.model.ReadsNumbers(r.spec.NameOf(name))
		texts[c] = cellText(a, numbers[c])
		if a.NullN() == a.Len() {
			continue
		}
		t.types[c] = cmp.Or(t.types[c], cells.StoredType(a.DataType()))
		if hasPlainLists(a) {
			t.lists[c] = true
		} else if cells.Example(a.DataType()).Nested() && r.model != nil && !r.model.Unpacks(r.spec.NameOf(name)) {
			return batch.Bad(0, -1, "column %q has maps: give its fields a key, or weights: %s", name, job.WeightsPlain)
		}
	}
	var cell []byte
	for row := range int(batch.Rec.NumRows()) {
		cell = texts[0](cell[:0], row)
		key := t.ids.Key(cells.UnsafeString(cell))
		if key == 0 {
			continue
		}
		if int(t.rows.Add(shard.Key(key))) < t.Len() {
			return batch.Bad(row, -1, "the key %s in column %q is repeated: keep one row for each key, such as the newest", fault.Clip(string(cell)), t.Columns[0])
		}
		for c, text := range texts {
			cell = text(cell[:0], row)
			if numbers[c] && r.data.Decimal == "," {
				if cell, err = WithPoint(nil, cell); err != nil {
					return batch.Bad(row, -1, "column %q: %v", t.Columns[c], err)
				}
			}
			t.Append(cells.UnsafeString(cell))
			if r.data.Format == job.FormatJSONL && !t.lists[c] { // JSON has no types
				if t.lists[c] = IsPlainList(cells.UnsafeString(cell)); t.lists[c] {
					t.types[c] = arrow.ListOf(arrow.BinaryTypes.String)
				}
			}
		}
	}
	return nil
}
