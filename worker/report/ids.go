package report

import (
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// IDCount counts the values of a table whose rows come and go. A field's own table is named like the
// field.
type IDCount struct {
	Table   string `json:"table"`
	Rows    uint64 `json:"rows"`
	Waiting uint64 `json:"waiting"` // for a row
	Expired uint64 `json:"expired"` // rows that have left during the run
}

func idsOf(s *proto.JobStatus) (all []IDCount) {
	for _, t := range s.GetTables() {
		for _, c := range t.GetIds() {
			all = append(all, IDCount{c.GetTable(), c.GetRows(), c.GetWaiting(), c.GetExpired()})
		}
	}
	return all
}

// IDLines are the counts of a job that trains, for people; none where no rows come and go.
func IDLines(s *proto.JobStatus) []string { return show.Columns("lrrr", idRows(idsOf(s))) }

// idRows have a head; nil where no rows come and go.
func idRows(ids []IDCount) [][]string {
	if len(ids) == 0 {
		return nil
	}
	rows := [][]string{{"ids of", "rows", "waiting", "expired"}}
	for _, c := range ids {
		rows = append(rows, []string{c.Table, show.Grouped(c.Rows), show.Grouped(c.Waiting), show.Grouped(c.Expired)})
	}
	return rows
}
