package dataset

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// labelNotices name what would spoil a task although every record can be read.
func (s *Set) labelNotices() (all []Notice) {
	note := func(format string, a ...any) { all = append(all, Notice{Text: fmt.Sprintf(format, a...)}) }
	facts, rows := &s.vocabulary.numbers.numberFacts, s.splits["train"].Rows()
	for k, t := range s.schema.Tasks {
		// Among several tasks, clicks and amounts often lack a label on purpose.
		if lacking := rows - facts.Moments[k].Count; lacking > 0 && len(t.Classes) > 0 {
			note("task %s skips %s with no label: if a text such as None or N/A is a class, list it in the task's classes", t.Name, counted(lacking, "training record", "training records"))
		} else if lacking > 0 && len(s.schema.Tasks) == 1 {
			note("task %s skips %s with no label: fill them in if they mean 0", t.Name, counted(lacking, "training record", "training records"))
		}
		labels := facts.Labels[k].Cells
		if n, farthest, usual := outliers(labels); n > 0 {
			note("task %s: %s, up to %g, and most of the squared error comes from there; the others end at %g. Correct or cap such labels, or leave them empty",
				t.Name, counted(n, "label is an outlier", "labels are outliers"), farthest, usual)
		}
		if mean, deviation := facts.Moments[k].Standard(); len(labels) > 0 && max(mean, -mean) > 1<<21*deviation {
			all = append(all, Notice{Refuses: firstJob, Text: fmt.Sprintf(
				"task %s: its labels differ by too little for their size, about %g, since only 7 digits are kept: subtract a constant from them", t.Name, mean)})
		}
	}
	if w := s.schema.Weight; w != nil && (slices.ContainsFunc(s.schema.Fields, func(f schema.Field) bool { return f.Col == w.Col }) ||
		slices.ContainsFunc(s.schema.Dense, func(in schema.Dense) bool { return in.Col == w.Col })) {
		note("column %q of data.weight is also a feature: remove that if the weights depend on the label, or it leaks", w.Column)
	}
	return all
}

// outliers counts the few numbers that are over five times as far from the median as any other, if they have most of the
// squared distances. It also returns the farthest of them, and of the others.
func outliers(cells []derive.Cell) (n int64, farthest, usual float32) {
	cells = slices.SortedFunc(slices.Values(cells), func(a, b derive.Cell) int { return cmp.Compare(a.Least, b.Least) })
	var total, within int64
	var median, squares, inner float64
	for _, c := range cells {
		total += c.Count
	}
	for i, below := 0, int64(0); 2*below < total; i++ {
		median, below = float64(cells[i].Least), below+cells[i].Count
	}
	distance := func(c derive.Cell) float64 { return math.Abs(float64(c.Least) - median) }
	slices.SortStableFunc(cells, func(a, b derive.Cell) int { return cmp.Compare(distance(a), distance(b)) })
	for _, c := range cells {
		squares += float64(float64(c.Count) * distance(c) * distance(c))
	}
	for i := 1; i+1 < len(cells); i++ { // without the median itself, which may be the zeros of most records
		c := cells[i]
		within, inner = within+c.Count, inner+float64(float64(c.Count)*distance(c)*distance(c))
		if n = total - cells[0].Count - within; 4*n <= within && distance(cells[i+1]) > 5*distance(c) && inner < squares/2 {
			return n, cells[len(cells)-1].Least, c.Least
		}
	}
	return 0, 0, 0
}
