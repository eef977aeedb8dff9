package predict

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Retrieval runs a two-tower model on the records of files. It goes through the engine of fathom serve, and so has its results.
type Retrieval struct {
	// Ranker may be nil.
	Model, Ranker *engine.Model
	// Data names the files as its test split.
	Data job.Data
	// Keep are the columns that identify a record in the output.
	Keep     []string
	Format   string
	Formulas Formulas
	// Similar says that the records are items, and not users.
	Similar bool
	// Records counts those that are done, and Strangers the users of whose id or items the model knows nothing.
	Records, Strangers int64
	// Unmatched counts those that bring a history, of which the model knows no item.
	Unmatched int64
	Warnings  []string

	columns []string // that are read
}

// retrievedRows is how many records share a pass over the catalog.
const retrievedRows = 256

// each calls f with some records at a time, which have at least the given columns and those to keep.
func (r *Retrieval) each(ctx context.Context, columns []string, f func(rows [][]string) error) error {
	if r.columns = slices.Compact(slices.Sorted(slices.Values(slices.Concat(columns, r.Keep)))); len(r.columns) == 0 {
		return fault.Input(errors.New("the model reads no column of the user: name one with --keep"))
	}
	var rows [][]string
	for row, err := range dataset.Texts(ctx, r.Data, r.columns) {
		if rows = append(rows, slices.Clone(row)); err == nil && len(rows) == retrievedRows {
			err, rows = cmp.Or(ctx.Err(), f(rows)), rows[:0]
		}
		if err != nil {
			return r.located(err)
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return r.located(f(rows))
}

// located numbers the record of an error from the beginning of the files.
func (r *Retrieval) located(err error) error {
	if bad := new(dataset.RecordError); errors.As(err, &bad) {
		return fault.Input(fmt.Errorf("record %d of the data: %s", r.Records+int64(bad.Record)+1, bad.Msg))
	}
	return err
}

func (r *Retrieval) cell(row []string, column string) string {
	return row[slices.Index(r.columns, column)]
}

// ask calls f with a request that has some columns of the rows.
func (r *Retrieval) ask(m *engine.Model, columns []string, rows [][]string, f func(*engine.Request) error) error {
	q := m.Request()
	defer q.Close() // the caller keeps the model open
	for i, row := range rows {
		for _, name := range columns {
			if err := q.AddCellOf(&r.Data, q.Column([]byte(name)), r.cell(row, name)); err != nil {
				return &dataset.RecordError{Record: i, Msg: err.Error()}
			}
		}
	}
	q.N = len(rows)
	return f(q)
}

// recordColumn numbers the records, from 1.
const recordColumn = "record"

// WriteVectors writes those of the user's tower, or of the item's. At most one column can be kept.
func (r *Retrieval) WriteVectors(ctx context.Context, to *bufio.Writer, item bool) (err error) {
	d, width, at := r.Model.Data, r.Model.Head.Logits/2, 0
	typed := r.Format == "arrow" && len(r.Keep) > 0
	if item {
		at, r.Keep = width, append(r.Keep, d.Fields[d.ItemID()].Column)
	}
	var w vectorWriter
	if typed {
		w, err = newKeptVectors(ctx, to, r.Data, r.Keep[0], width)
	} else {
		w, err = newVectorWriter(to, r.Format, append(r.Keep, recordColumn)[0], width, &r.Formulas)
	}
	if err != nil {
		return err
	}
	err = r.each(ctx, d.TowerColumns(item), func(rows [][]string) error {
		write := func(vectors []float32) (err error) {
			for i := 0; i < len(rows) && err == nil; i++ {
				r.Records++
				err = w.Add(append(r.kept(rows[i]), fmt.Sprint(r.Records))[0], vectors[2*i*width+at:][:width])
			}
			return err
		}
		return r.ask(r.Model, d.TowerColumns(item), rows, func(q *engine.Request) error { return q.Towers(ctx, write) })
	})
	return cmp.Or(err, w.Close(), to.Flush())
}

func (r *Retrieval) kept(row []string) (values []string) {
	for _, name := range r.Keep {
		values = append(values, r.cell(row, name))
	}
	return values
}
