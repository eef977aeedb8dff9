package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// tableFile is a file that stores columns: Parquet or Arrow. Its units are ranges of its
// rows. By the first rules these are its groups (row groups or record batches); later ones
// cut them as a text file is cut, so that the order of an epoch does not depend on the
// format, and no group has to fit into memory.
type tableFile struct {
	File
	rules int
	rows  table
	// names are those of the record batch's columns, and without a schema those of all.
	names []string
	// columns go with the names.
	columns []column
	// readers are where they stopped: units are mostly read in their order.
	readers sync.Pool // of tableReader
}

// table is where the rows of a file are.
type table interface {
	// Groups counts the groups, Rows returns the rows of one.
	Groups() int
	Rows(group int) (lo, hi int64)
	NumRows() int64
}

// tableReader reads rows of the columns it was made for: n, or fewer if the group ends or the rows are
// large. They are valid until the next call.
type tableReader interface {
	Read(in io.ReaderAt, row int64, n int) ([]arrow.Array, error)
}

// newTable finds the columns of the schema among those of the file, and returns their
// numbers in the order of the record batch. Without a schema there are none.
func newTable(f File, d job.Data, s *schema.Schema, rows table, all []column) (*tableFile, []int, error) {
	names := namesOf(all)
	t := &tableFile{File: f, rules: max(d.Rules, job.RulesFirst), rows: rows, names: names, columns: all}
	if s == nil {
		return t, nil, nil
	}
	slots, err := schema.SlotsOf(names, s)
	if err != nil {
		return nil, nil, f.Bad("%v", err)
	}
	columns := make([]int, 1+len(s.Columns))
	for i, slot := range slots {
		if slot >= 0 {
			columns[slot] = i
		}
	}
	t.names, t.columns = append([]string{s.Label}, s.Columns...), nil
	for _, i := range columns {
		if all[i].typ == nil {
			return nil, nil, f.Bad("column %q: %s", all[i].name, unusable(all, i))
		}
		t.columns = append(t.columns, all[i])
	}
	return t, columns, nil
}

// Scan implements source.
func (t *tableFile) Scan(context.Context) (units []*Unit, err error) {
	if rows := t.rows.NumRows(); rows < 0 || rows > rowsOfAnyFile+rowsPerByteMax*t.Size {
		return nil, t.Bad("it is damaged: it claims %d rows in %d bytes", rows, t.Size)
	}
	if t.rules >= job.RulesNormal {
		for int64(len(units))*BlockRows < t.rows.NumRows() {
			units = append(units, Rows(t, t.rows.NumRows(), len(units)))
		}
		return units, nil
	}
	var last *Unit // the one that has the group before
	for g := range t.rows.Groups() {
		lo, hi := t.rows.Rows(g)
		if hi-lo > maxUnitRows {
			return nil, t.Bad("row group or record batch %d has %d rows, at most %d can be read by data.rules 1", g, hi-lo, maxUnitRows)
		}
		// Consecutive small groups make one unit, so that files written in small pieces are not read in small pieces.
		switch {
		case lo == hi:
			last = nil
		case last != nil && hi-last.Lo <= BlockRows:
			last.Hi, last.Records = hi, int(hi-last.Lo)
		default:
			last = &Unit{Src: t, Lo: lo, Hi: hi, Records: int(hi - lo)}
			units = append(units, last)
		}
	}
	return units, nil
}

// Units take memory, so a file may have rowsOfAnyFile rows, and rowsPerByteMax more for each of its bytes.
const rowsOfAnyFile, rowsPerByteMax = 1 << 32, 1 << 10

// maxUnitRows bounds a group that is a unit.
const maxUnitRows = 1 << 30

// Load implements source.
func (t *tableFile) Load(ctx context.Context, u *Unit, consume func(*cells.Records) error) (err error) {
	defer t.guard(&err)
	file, err := t.Open()
	if err != nil {
		return err
	}
	defer file.Close()
	in := &watched{ReaderAt: file}
	r := t.reader(u.Lo)
	for row := u.Lo; row < u.Hi; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		columns, err := r.Read(in, row, int(min(BlockRows, u.Hi-row)))
		if err != nil {
			return in.blame(t.Path, t.Bad("%v", err))
		}
		rows := int64(columns[0].Len())
		if err := t.consume(columns, row, consume); err != nil {
			return err
		}
		row += rows
	}
	// Not after an error: it would go on from where it failed.
	if t.parked != nil {
		t.parked.park(t, u.Hi, r)
	} else {
		t.readers.Put(r)
	}
	return nil
}

// reader returns a reader for the rows from one on.
func (t *tableFile) reader(row int64) tableReader {
	if t.parked != nil {
		if r := t.parked.take(t, row); r != nil {
			return r
		}
	}
	return t.readers.Get().(tableReader)
}

// consume hands over one record batch. first is the number of its first row in the file.
func (t *tableFile) consume(columns []arrow.Array, first int64, consume func(*cells.Records) error) error {
	for i, c := range columns {
		plain, err := cells.Member(c, t.columns[i].depth)
		if err != nil {
			return t.Bad("column %q: %v", t.names[i], err)
		}
		columns[i] = plain
	}
	rec := cells.Record(columns, columns[0].Len())
	return consume(&cells.Records{Rec: rec, At: func(row, _ int) fault.InputError {
		stored := first + int64(row)
		if live, ok := t.rows.(liveRows); ok {
			stored = live.stored(stored)
		}
		return fault.InputError{File: fmt.Sprintf("%s: row %d", t.Path, stored+1)}
	}})
}

// watched remembers that the storage failed, which is no fault of the data.
type watched struct {
	io.ReaderAt
	mu  sync.Mutex // guards err while columns are read side by side
	err error
}

// ReadAt implements io.ReaderAt.
func (w *watched) ReadAt(b []byte, at int64) (int, error) {
	n, err := w.ReaderAt.ReadAt(b, at)
	if err != nil && !errors.Is(err, io.EOF) {
		w.mu.Lock()
		w.err = err
		w.mu.Unlock()
	}
	return n, err
}

// blame returns the fault of the storage if there was one, else err.
func (w *watched) blame(path string, err error) error {
	if w.err != nil {
		return fmt.Errorf("%s: read data: %w", path, w.err)
	}
	return err
}
