package explain

import (
	"cmp"
	"context"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/numbering"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

const (
	// Every column costs one scoring of between so many records.
	permutedMin, permutedMax = 200, 20_000
	// workShare is how many samples were trained on for each that is scored here. Scoring one takes a small part of the time of training on it.
	workShare = 12
	// scoredMax bounds the records that are scored for all columns together.
	scoredMax = 80_000
)

// permutedRecords returns how many records are scored for each column, after a training on so many samples.
func permutedRecords(work int64, columns int) int {
	return int(min(max(min(work/workShare, scoredMax)/int64(columns+1), permutedMin), permutedMax))
}

// importance measures how much worse the model is when a column has the values of other records. work is how many samples it was
// trained on. The result is nil if all labels are the same.
func importance(ctx context.Context, m *probe.Model, split string, s *dataset.Sample, work int64) (*report.Importance, error) {
	labels, columns := s.Labels(), s.Columns()
	if len(m.Job.Spec.Data.Tasks) > 0 {
		labels = make([]float32, len(labels)) // no sample is balanced for all tasks
	} else if !bothLabels(labels) {
		return nil, nil
	}
	rows := balanced(labels, permutedRecords(work, len(columns)))
	n := len(rows)
	for i := range n { // the donors are from all records, so that values are as frequent as in the split
		rows = append(rows, int(random.Permute(1, uint64(len(labels)), uint64(i))))
	}
	s = s.Subset(rows)
	rows, donors := numbering.UpTo(n), numbering.UpTo(2 * n)[n:]
	before, err := probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, mixed(s, rows, rows, ""))
	if err != nil {
		return nil, err
	}
	all := &report.Importance{Method: "permutation", Metric: before.Metric(), Split: split, Samples: uint64(len(rows))}
	batches := make([][]*dataset.Batch, len(columns))
	shuffle := func(i int) []*dataset.Batch {
		batches[i] = mixed(s, rows, donors, columns[i])
		return batches[i]
	}
	judge := func(i int, after *probe.Score) report.Feature {
		for _, b := range batches[i] {
			spare.Put(b)
		}
		batches[i] = nil
		return featureOf(columns[i], before, after)
	}
	all.Features, err = probe.Importances(ctx, m, m.Artifact, len(columns), runtime.GOMAXPROCS(0), shuffle, judge)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all.Features, func(a, b report.Feature) int { return cmp.Compare(b.Importance, a.Importance) })
	return all, nil
}

func featureOf(column string, before, after *probe.Score) report.Feature {
	f := report.Feature{Name: column, Importance: after.Worse(before), AUCLoss: before.AUC - after.AUC}
	for k := 0; k < len(after.Tasks) && len(after.Tasks) > 1; k++ {
		t := after.Tasks[k]
		f.Tasks = append(f.Tasks, report.TaskImportance{Task: t.Result.Task, Metric: t.Metric(), Importance: t.Worse(before.Tasks[k])})
	}
	return f
}

// balanced draws n records, half of each label as far as there are enough. The AUC does not depend on the share of the positives,
// but its precision depends on the number of the rarer label.
func balanced(labels []float32, n int) (rows []int) {
	var of [2][]int
	for r, l := range labels {
		of[int(l)] = append(of[int(l)], r)
	}
	if len(of[0]) > len(of[1]) {
		of[0], of[1] = of[1], of[0]
	}
	for i, all := range of {
		for k := range min(len(all), (n-len(rows))/(2-i)) {
			rows = append(rows, all[random.Permute(0, uint64(len(all)), uint64(k))])
		}
	}
	return rows
}
