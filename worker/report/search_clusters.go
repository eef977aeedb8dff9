package report

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Bounds of a table of clusters, so that it fits a terminal.
const (
	clustersBeside = 6
	clusterName    = 20 // characters of a field's name
)

// clusterTables are, where samples have dimensions of their own, how many samples every
// cluster has and how many dimensions of every field they see, some clusters side by
// side. Clusters without samples are left out.
func clusterTables(r *strategy.Report) (tables [][][]string) {
	var beside [][]string
	all := int64(0)
	for _, c := range r.Clusters {
		all += c.Samples
	}
	for i, c := range r.Clusters {
		if c.Samples == 0 || len(c.Widths) != len(r.Fields) {
			continue
		}
		if beside == nil {
			beside = [][]string{{"cluster", "all"}, {"records", show.Grouped(all)}}
			for _, f := range r.Fields {
				beside = append(beside, []string{show.Clip(f.Name, clusterName), fmt.Sprint(f.Width)})
			}
		}
		beside[0], beside[1] = append(beside[0], fmt.Sprint(i+1)), append(beside[1], show.Grouped(c.Samples))
		for f, w := range c.Widths {
			beside[2+f] = append(beside[2+f], fmt.Sprint(w))
		}
		if len(beside[0]) == 2+clustersBeside {
			tables, beside = append(tables, beside), nil
		}
	}
	if beside != nil {
		tables = append(tables, beside)
	}
	return tables
}
