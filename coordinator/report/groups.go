package report

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/text/show"
)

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
	return append([][]string{{"within groups", eval.GAUC, fmt.Sprint(eval.NDCG, "@", eval.NDCGDepth)}}, rows...)
}

// groupLines begins with an empty line, if there are any.
func (r *Result) groupLines() []string {
	rows := r.measured().groupRows()
	if rows == nil {
		return nil
	}
	return append([]string{""}, show.Columns("lrr", rows)...)
}
