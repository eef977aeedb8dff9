package predict

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// listed is the answer for a record.
type listed struct {
	// retrieved has the first candidates of a ranker, in the order in which they were found.
	hits, retrieved []engine.Hit
	// user is nil unless the model is of an event log.
	user *engine.User
}

// userColumns lists those that the model reads from the files. For an event log, they may have ids, histories or both.
func (r *Retrieval) userColumns(ctx context.Context) ([]string, error) {
	e := r.Model.Data.Events
	if e == nil {
		return r.Model.UserColumns(r.Model.Catalog), nil
	}
	has, err := dataset.ColumnsAmong(ctx, r.Data, e.User, job.HistoryItems, job.HistoryActions)
	if err != nil || slices.Contains(has, job.HistoryItems) {
		return has, err
	}
	if !e.HasHistories() {
		return nil, errNoHistories
	}
	return []string{e.User}, nil
}

// itemColumn names the one in which the files have items.
func (r *Retrieval) itemColumn(ctx context.Context) ([]string, error) {
	names := []string{r.Model.Catalog.Columns[0]}
	if e := r.Model.Data.Events; e != nil {
		names = append(names, e.Item)
	}
	has, err := dataset.ColumnsAmong(ctx, r.Data, names...)
	return append(has, names...)[:1], err
}

// actionColumn names that of an event log, if the files have it.
func (r *Retrieval) actionColumn(ctx context.Context) ([]string, error) {
	e := r.Model.Data.Events
	if e == nil || e.Action == "" {
		return nil, nil
	}
	return dataset.ColumnsAmong(ctx, r.Data, e.Action)
}

// retrieve sets the lists of some records.
func (r *Retrieval) retrieve(ctx context.Context, own []string, c *retrieved, query engine.Query) (err error) {
	c.lists = make([]listed, len(c.rows))
	all, rows, read := c.lists, c.rows, own
	if r.Similar {
		for i, row := range rows {
			if all[i].hits, err = r.Model.Similar(ctx, r.cell(row, own[0]), query); err != nil {
				return err
			}
		}
		return nil
	}
	if r.Model.Data.Events != nil {
		read = nil
	}
	return r.ask(r.Model, read, rows, func(q *engine.Request) (err error) {
		for i := 0; i < len(rows) && r.Model.Data.Events != nil; i++ {
			if all[i].user, err = r.addUser(q, own, rows[i], &c.strangers); err != nil {
				return &request.RecordError{Record: i, Msg: err.Error()}
			}
		}
		if r.Ranker != nil {
			query.Ranker = func(i int, hits []engine.Hit) ([]engine.Hit, error) {
				if all[i].retrieved == nil {
					all[i].retrieved = slices.Clone(hits)
				}
				return r.rank(ctx, rows, i, all[i].user, hits, query.Output)
			}
		}
		hits, err := q.Recommend(ctx, query)
		for i := range hits {
			if all[i].hits = hits[i]; q.Stranger(i) {
				c.unmatched++
			}
		}
		return err
	})
}

// rankerColumns lists those that the ranker reads from the files.
func (r *Retrieval) rankerColumns() []string {
	if r.Ranker == nil {
		return nil
	}
	return slices.DeleteFunc(r.Ranker.UserColumns(r.Model.Catalog), r.Model.Supplies)
}

// rank implements engine.Query.Ranker for one of some records.
func (r *Retrieval) rank(ctx context.Context, rows [][]string, i int, u *engine.User, hits []engine.Hit, output string) ([]engine.Hit, error) {
	err := r.ask(r.Ranker, r.rankerColumns(), rows[i:i+1], func(q *engine.Request) (err error) {
		if err = u.Describe(r.Model, q); err == nil {
			hits, err = q.Rank(ctx, r.Model.Catalog, hits, engine.Query{K: len(hits), Output: output})
		}
		return err
	})
	if bad, ok := errors.AsType[*request.RecordError](err); ok {
		bad.Record = i
	}
	return hits, err
}

func (r *Retrieval) addUser(q *engine.Request, own, row []string, strangers *int64) (*engine.User, error) {
	u, err := r.Model.UserOf(func(name string) ([]string, bool, error) {
		if !slices.Contains(own, name) || r.cell(row, name) == "" {
			return nil, false, nil
		} else if name == r.Model.Data.Events.User {
			return []string{r.cell(row, name)}, true, nil
		}
		values, err := dataset.SplitList(r.cell(row, name))
		return values, true, err
	})
	if err != nil {
		return nil, err
	}
	if err = q.AddUser(u); len(u.Unknown) == len(u.Items) && (len(u.Items) > 0 || !u.Whole && !u.Known) {
		*strangers++
	}
	return u, err
}

// eachList is each for records that have got their lists before format sees them. They also have more columns.
func (r *Retrieval) eachList(ctx context.Context, query engine.Query, more []string, format, take func(*retrieved) error) error {
	columns := r.userColumns
	if r.Similar {
		columns = r.itemColumn
	}
	own, err := columns(ctx)
	if err != nil {
		return err
	}
	return r.each(ctx, slices.Concat(own, r.rankerColumns(), more), func(ctx context.Context, c *retrieved) error {
		if err := r.retrieve(ctx, own, c, query); err != nil {
			return err
		}
		return format(c)
	}, take)
}

// WriteItems writes the best items for each record: in CSV one line for each item, and in JSON one for each record.
func (r *Retrieval) WriteItems(ctx context.Context, to *bufio.Writer, query engine.Query) error {
	head := slices.Concat([]string{recordColumn}, r.Formulas.cells(r.Keep), []string{"rank", "recommended", "score"})
	if r.Model.Data.Events != nil && !r.Similar {
		head = append(head, "known_user")
	}
	if r.Format == "csv" {
		to.Write(append(appendCSV(nil, head), '\n')) // Flush tells its error
	}
	err := r.eachList(ctx, query, nil, func(c *retrieved) error {
		for i, l := range c.lists {
			r.formatItems(&c.output, c.first+int64(i)+1, r.kept(c.rows[i]), l)
		}
		return nil
	}, func(c *retrieved) error { return c.writeText(to) })
	if err != nil {
		return err
	}
	return to.Flush()
}

// formatItems adds the list of a record to the output.
func (r *Retrieval) formatItems(o *output, record int64, kept []string, l listed) {
	items, known, last := r.Model.Catalog.Named(l.hits), (*bool)(nil), []string(nil)
	if l.user != nil {
		known, last = &l.user.Known, []string{strconv.FormatBool(l.user.Known)}
	}
	if r.Format == "json" {
		o.text = append(appendJSON(o.text, struct {
			Record int64             `json:"record"`
			Keep   map[string]string `json:"keep,omitempty"`
			Items  []engine.Item     `json:"items"`
			Known  *bool             `json:"known_user,omitempty"`
		}{record, byName(r.Keep, kept), items, known}), '\n')
		return
	}
	line := append([]string{fmt.Sprint(record)}, r.Formulas.cells(kept)...)
	for i, item := range items {
		o.text = append(appendCSV(o.text, append(append(line, strconv.Itoa(i+1), r.Formulas.cell(item.Item), string(appendNumber(nil, item.Score))), last...)), '\n')
	}
}

// WriteRecall writes how well the lists find the item of each record, before the ranker and after it.
func (r *Retrieval) WriteRecall(ctx context.Context, to *bufio.Writer, query engine.Query) error {
	type stage struct {
		Stage  string  `json:"stage"`
		K      int     `json:"k"`
		Recall float64 `json:"recall"`
		NDCG   float64 `json:"ndcg"`
	}
	stages := []stage{{Stage: "retrieved", K: query.K}}
	if r.Ranker != nil {
		stages = append(stages, stage{Stage: "candidates", K: query.Candidates}, stage{Stage: "ranked", K: query.K})
	}
	item, err := r.itemColumn(ctx)
	if err != nil {
		return err
	}
	actions, err := r.actionColumn(ctx)
	if err != nil {
		return err
	}
	var measured int64
	measure := func(row []string, l listed) {
		if len(actions) > 0 && r.Model.Data.Events.Weight(strings.TrimSpace(r.cell(row, actions[0]))) <= 0 {
			return
		}
		measured++
		if r.Ranker == nil {
			l.retrieved = l.hits
		}
		right, listed := r.Model.Catalog.Place(r.cell(row, item[0]))
		for i, hits := range [][]engine.Hit{l.retrieved, l.retrieved, l.hits}[:len(stages)] {
			if s, at := &stages[i], slices.IndexFunc(hits, func(h engine.Hit) bool { return h.Item == right }); listed && at >= 0 && at < s.K {
				s.Recall, s.NDCG = s.Recall+1, s.NDCG+math.Ln2/kernel.Ln(float64(at+2))
			}
		}
	}
	err = r.eachList(ctx, query, slices.Concat(item, actions), func(*retrieved) error { return nil }, func(c *retrieved) error {
		for i, l := range c.lists {
			measure(c.rows[i], l)
		}
		return nil
	})
	if err != nil || measured == 0 {
		return cmp.Or(err, fault.Input(errors.New("the data have no record to measure on")))
	}
	if measured < r.Records {
		r.Warnings = append(r.Warnings, fmt.Sprintf("only %s of the records are measured, because the others are no positive interactions", show.Grouped(measured)))
	}
	if r.Format == "csv" {
		fmt.Fprintln(to, "stage,k,recall,ndcg") // Flush tells the errors
	}
	for _, s := range stages {
		if s.Recall, s.NDCG = s.Recall/float64(measured), s.NDCG/float64(measured); r.Format == "csv" {
			fmt.Fprintf(to, "%s,%d,%.4f,%.4f\n", s.Stage, s.K, s.Recall, s.NDCG)
		} else {
			fmt.Fprintf(to, "%s\n", appendJSON(nil, s))
		}
	}
	if before, after := stages[0].Recall, stages[len(stages)-1].Recall; after < before {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the ranker lowers the recall by %.0f%%: train it on items that were retrieved and shown, or leave it out", 100*(1-after/before)))
	}
	return to.Flush()
}
