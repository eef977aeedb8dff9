package predict

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// errNoHistories is the error of data that have only ids of users, for a model that has not stored their histories.
var errNoHistories = fault.Input(fmt.Errorf("the model was trained with histories: false, so the data need the column %s", job.HistoryItems))

// towerColumns returns the columns of the files from which some of the model's are read. For an event log, ids may stand for them.
func (r *Retrieval) towerColumns(ctx context.Context, needed []string) ([]string, error) {
	e := r.Model.Data.Events
	if e == nil {
		return needed, nil
	}
	wanted := slices.Clone(needed)
	for _, column := range needed {
		wanted = append(wanted, r.Model.Sources(column)...)
	}
	has, err := dataset.ColumnsAmong(ctx, r.Data, slices.Compact(slices.Sorted(slices.Values(wanted)))...)
	if err != nil {
		return nil, err
	}
	for _, column := range needed {
		sources := r.Model.Sources(column)
		switch {
		case slices.Contains(has, column) || column == job.HistoryActions:
		case column == job.HistoryItems && !e.HasHistories():
			return nil, errNoHistories
		case !slices.ContainsFunc(sources, func(id string) bool { return slices.Contains(has, id) }):
			return nil, fault.Input(fmt.Errorf("the data need the column %s", strings.Join(append(slices.Clip(sources), column), " or ")))
		}
	}
	return has, nil
}

// askByIDs is ask for records that may have only ids. It counts those that the model cannot complete.
func (r *Retrieval) askByIDs(columns []string, c *retrieved, f func(*engine.Request) error) error {
	q := r.Model.Request()
	defer q.Close() // the caller keeps the model open
	if err := q.Read(nil, func() error { return r.add(q, columns, c.rows) }); err != nil {
		return err
	}
	c.unfilled = q.Unfilled
	return f(q)
}

// Complete returns data in which the records of an event log's model have all its columns, in their order. Unless they have
// them already, it writes them to a new file.
func (r *Retrieval) Complete(ctx context.Context, file string) (_ job.Data, err error) {
	d := r.Data
	needed := slices.Concat(r.Model.Data.TowerColumns(true), r.Model.Data.TowerColumns(false))
	columns, err := r.towerColumns(ctx, needed)
	if err != nil || slices.Equal(columns, slices.Sorted(slices.Values(needed))) {
		return d, err
	}
	out, err := os.Create(file)
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if err := r.writeCompleted(ctx, out, columns); err != nil {
		return d, err
	}
	d = d.Only(d.TestName, file)
	d.Root, d.Format = "", job.FormatParquet
	d.Header, d.Delimiter, d.Quotes, d.Decimal, d.Encoding = nil, "", "", "", ""
	return d, nil
}

// writeCompleted writes the records as a server logs them, because such a file is read with the same result as the request.
func (r *Retrieval) writeCompleted(ctx context.Context, out *os.File, columns []string) error {
	blank := r.Model.Request()
	defer blank.Close() // the caller keeps the model open
	blank.Keep()
	to := request.NewSentFile(out, blank.Sent())
	unscored := make([]float32, retrievedRows)
	err := r.each(ctx, columns, func(_ context.Context, c *retrieved) error {
		return r.askByIDs(columns, c, func(q *engine.Request) error {
			c.sent = q.Sent()
			return nil
		})
	}, func(c *retrieved) error {
		if !to.Fits(c.sent) || c.sent.Bytes() > request.SentBytesMax {
			return fault.Input(fmt.Errorf("the records from number %d on have very long lists, or lists where the model reads single values", c.first+1))
		}
		return to.Write(&request.Answered{Sent: c.sent, Records: len(c.rows), Scores: unscored})
	})
	return errors.Join(err, to.Close())
}
