package report

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// How much of the training split is counted: records, and different values of all
// fields together.
const (
	countedRecords = 1 << 20
	countedValues  = 4 << 20
)

// KeptRows reports which values of a table have kept their rows.
type KeptRows struct {
	Table string `json:"table"`
	// Records is how many training records were counted, from the first on.
	Records int64 `json:"records"`
	// Groups are by frequency: group i has the values that occur 2^i times or more,
	// but fewer than 2^(i+1).
	Groups []KeptGroup `json:"groups"`
}

// KeptGroup counts the values of about the same frequency, and those that are kept.
type KeptGroup struct {
	Times  int64 `json:"times"` // the least of the group
	Values int64 `json:"values"`
	Kept   int64 `json:"kept"`
}

// label is the frequency for people.
func (g KeptGroup) label() string {
	if g.Times == 1 {
		return "once"
	}
	return show.Grouped(uint64(g.Times)) + "+"
}

// CountKept adds to the result of a search that may drop rows how often the values of the training split occur, and
// which of them have a row in the exported model.
func (r *Result) CountKept(ctx context.Context, j *job.Job, m *artifact.Artifact, trained *job.Job) error {
	if r.Search == nil || !j.Spec.Search.DropsRows() {
		return nil
	}
	exported, err := trained.Tables()
	if err != nil {
		return err
	}
	tables, err := j.Tables()
	if err != nil {
		return err
	}
	counts, records, err := countValues(ctx, j, tables)
	if err != nil {
		return err
	}
	for i, t := range tables {
		k := KeptRows{Table: t.Name, Records: records}
		keys := slices.Sorted(maps.Keys(counts[i]))
		has := make([]bool, len(keys))
		at := slices.IndexFunc(exported, func(e job.Table) bool {
			return e.Fields[0] == t.Fields[0] && slices.ContainsFunc(e.Columns, func(c job.Column) bool { return c.Name == model.Embedding })
		})
		if at >= 0 {
			if has, err = m.Has(at, keys); err != nil {
				return err
			}
		}
		for n, key := range keys {
			g := bits.Len64(uint64(counts[i][key])) - 1
			for len(k.Groups) <= g {
				k.Groups = append(k.Groups, KeptGroup{Times: 1 << len(k.Groups)})
			}
			k.Groups[g].Values++
			if has[n] {
				k.Groups[g].Kept++
			}
		}
		r.Kept = append(r.Kept, k)
	}
	return nil
}

// countValues counts the keys of every table in the first records.
func countValues(ctx context.Context, j *job.Job, tables []job.Table) (counts []map[shard.Key]int64, records int64, err error) {
	data, err := dataset.OpenScoring(ctx, j.Spec.Data, "train", slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	split, _ := data.Split("train") // OpenScoring has opened it
	tableOf := make([]int, data.Fields())
	for i, t := range tables {
		counts = append(counts, map[shard.Key]int64{})
		for _, f := range t.Fields {
			tableOf[f] = i
		}
	}
	const step = 4096
	var b dataset.Batch
	values := 0
	for records < min(split.Rows(), countedRecords) && values < countedValues {
		hi := min(records+step, split.Rows())
		if err := split.Read(ctx, &b, records, hi); err != nil {
			return nil, 0, err
		}
		for at := range b.N * b.Fields {
			of := counts[tableOf[at%b.Fields]]
			for _, k := range b.Keys[b.Offsets[at]:b.Offsets[at+1]] {
				if of[k] == 0 {
					values++
				}
				of[k]++
			}
		}
		records = hi
	}
	return counts, records, nil
}
