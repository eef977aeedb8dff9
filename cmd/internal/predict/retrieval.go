package predict

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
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
	// Unfilled counts those whose ids have given no history, or no columns of the item.
	Unfilled engine.Unfilled
	Warnings []string

	columns []string // that are read
}

// retrievedRows is how many records share a pass over the catalog.
const retrievedRows = 256

// threadsMax bounds the pieces of recommend and embed that are computed at once, and so their memory.
const threadsMax = 32

func threads() int { return parallel.Cores(threadsMax) }

// retrieved is some records on their way from the files to the output.
type retrieved struct {
	// first is the number of the records before them. strangers and unmatched are their part of the counts of Retrieval.
	first, strangers, unmatched int64
	rows                        [][]string
	lists                       []listed
	// unfilled is their part of that count, and sent has them with all columns of the model.
	unfilled engine.Unfilled
	sent     *request.Sent
	output
}

// each calls work side by side with some records at a time, and then take in their order. They have at least the given columns and
// those to keep.
func (r *Retrieval) each(ctx context.Context, columns []string, work func(context.Context, *retrieved) error, take func(*retrieved) error) error {
	if r.columns = slices.Compact(slices.Sorted(slices.Values(slices.Concat(columns, r.Keep)))); len(r.columns) == 0 {
		return fault.Input(errors.New("the model reads no column of the user: name one with --keep"))
	}
	next, stop := iter.Pull2(dataset.Texts(ctx, r.Data, r.columns))
	defer stop()
	before := r.Records
	read := func(i int, c *retrieved) error {
		c.first, c.strangers, c.unmatched, c.rows = before+int64(i)*retrievedRows, 0, 0, c.rows[:0]
		c.reset()
		for len(c.rows) < retrievedRows {
			row, err, ok := next()
			if err != nil {
				return err
			}
			if !ok {
				break
			}
			c.rows = append(c.rows, slices.Clone(row))
		}
		if len(c.rows) == 0 {
			return io.EOF
		}
		return nil
	}
	count := func(_ int, c *retrieved) error {
		r.Records += int64(len(c.rows))
		r.Strangers += c.strangers
		r.Unmatched += c.unmatched
		r.Unfilled.Users += c.unfilled.Users
		r.Unfilled.Items += c.unfilled.Items
		return take(c)
	}
	m := parallel.Ordered[retrieved]{Threads: threads(), Read: read, Stages: []func(int, *retrieved) error{count}}
	m.Work = func(ctx context.Context, _, _ int, c *retrieved) error { return work(ctx, c) }
	err := m.Run(ctx)
	if bad, ok := errors.AsType[*request.RecordError](err); ok { // it has counted from the beginning of its piece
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
	if err := r.add(q, columns, rows); err != nil {
		return err
	}
	return f(q)
}

// add makes some columns of the rows the records of a request.
func (r *Retrieval) add(q *engine.Request, columns []string, rows [][]string) error {
	for i, row := range rows {
		for _, name := range columns {
			if err := q.AddCellOf(&r.Data, q.Column([]byte(name)), r.cell(row, name)); err != nil {
				return &request.RecordError{Record: i, Msg: err.Error()}
			}
		}
	}
	q.N = len(rows)
	return nil
}

// recordColumn numbers the records, from 1.
const recordColumn = "record"

// WriteVectors writes those of the user's tower, or of the item's. At most one column can be kept.
func (r *Retrieval) WriteVectors(ctx context.Context, to *bufio.Writer, item bool) (err error) {
	d, width, at := r.Model.Data, r.Model.Head.Logits/2, 0
	typed := (r.Format == "arrow" || r.Format == "parquet") && len(r.Keep) > 0
	columns, err := r.towerColumns(ctx, d.TowerColumns(item))
	if err != nil {
		return err
	}
	id := d.Fields[d.ItemID()].Column
	switch {
	case item && slices.Contains(columns, id):
		r.Keep = append(r.Keep, id)
	case item:
		r.Keep = append(r.Keep, d.Events.Item)
	case d.Events != nil && !slices.Contains(columns, job.HistoryItems):
		r.Keep = append(r.Keep, d.Events.User)
	}
	if item {
		at = width
	}
	w := &vectorFile{to: to, format: r.Format, id: append(r.Keep, recordColumn)[0], formulas: r.Formulas}
	if typed {
		ids, err := dataset.NewCopier(ctx, r.Data, r.Keep[:1])
		if err != nil {
			return err
		}
		defer ids.Close()
		if w.table, err = newVectorTable(to, r.Format, ids.Fields[0], width); err != nil {
			return err
		}
		w.table.kept = ids
	} else if err := w.begin(width); err != nil {
		return err
	}
	err = r.each(ctx, columns, func(ctx context.Context, c *retrieved) error {
		add := func(vectors []float32) error {
			for i, row := range c.rows {
				id := append(r.kept(row), fmt.Sprint(c.first+int64(i)+1))[0]
				if err := w.add(&c.output, id, vectors[2*i*width+at:][:width]); err != nil {
					return err
				}
			}
			return nil
		}
		return r.askByIDs(columns, c, func(q *engine.Request) error { return q.Towers(ctx, add) })
	}, func(c *retrieved) error { return w.write(&c.output) })
	if item {
		r.Unfilled.Users = 0 // the records of items have no user
	}
	return cmp.Or(err, w.close())
}

func (r *Retrieval) kept(row []string) (values []string) {
	for _, name := range r.Keep {
		values = append(values, r.cell(row, name))
	}
	return values
}
