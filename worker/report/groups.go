package report

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/text/show"
)

// LoggedOrder has the metrics of the order in which a server has answered the requests of a split.
type LoggedOrder struct {
	Split string  `json:"split"`
	GAUC  float64 `json:"gauc"`
	NDCG  float64 `json:"ndcg"`
}

// AddLoggedOrder also warns if the model, or its first task, ranks worse.
func (r *Result) AddLoggedOrder(o LoggedOrder) {
	r.LoggedOrder = &o
	q := r.Measured()[o.Split]
	if len(q.Tasks) > 0 {
		q = q.Tasks[0]
	}
	if ndcg, ranked := q.Values[eval.NDCG]; ranked && ndcg < o.NDCG {
		const advice = "log more requests, or try it on few users with fathom serve --split, as logged clicks favor the order that was shown"
		r.warnOfScores(fmt.Sprintf("on %s the ranker is worse than the order that it replaces (ndcg %s against %s); %s",
			o.Split, Figure(ndcg), Figure(o.NDCG), advice))
	}
}

// groupRows is a table of the metrics within groups, with a head. It is nil without groups.
func (r *Result) groupRows() (rows [][]string) {
	for _, split := range splitOrder {
		q := r.Metrics[split]
		for _, t := range append([]Quality{q}, q.Tasks...) {
			ndcg, ranked := t.Values[eval.NDCG]
			if len(t.Tasks) > 0 || q.retrieves() || t.GAUC == 0 && !ranked {
				continue
			}
			row := []string{split, Figure(t.GAUC), "-"}
			if len(q.Tasks) > 1 {
				row[0] += ", " + show.Clip(t.Task, 21)
			}
			if ranked {
				row[2] = Figure(ndcg)
			}
			rows = append(rows, row)
		}
	}
	if rows == nil {
		return nil
	}
	if o := r.LoggedOrder; o != nil {
		rows = append(rows, []string{o.Split + ", logged order", Figure(o.GAUC), Figure(o.NDCG)})
	}
	title := "within groups"
	if r.shrunk() { // the records of a budget's search have no groups
		title += ", " + FullModel
	}
	return append([][]string{{title, eval.GAUC, fmt.Sprint(eval.NDCG, "@", eval.NDCGDepth)}}, rows...)
}

// groupLines begins with an empty line, if there are any.
func (r *Result) groupLines() []string {
	rows := r.measured().groupRows()
	if rows == nil {
		return nil
	}
	return append([]string{""}, show.Columns("lrr", rows)...)
}
