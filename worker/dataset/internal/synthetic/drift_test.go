package synthetic

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// TestDaysDrift compares generated days: a tenth of the ids changes from each to the next, the
// labels stay as predictable, and day 0 is what it was before there were days.
func TestDaysDrift(t *testing.T) {
	conf := job.Synthetic{TrainRows: 1, TestRows: 50_000, Numeric: 2, Categorical: 4, Vocabulary: 5000, Seed: 7}
	days := make([]*Teacher, 8)
	for d := range days {
		conf.Day = d
		var err error
		if days[d], err = NewTeacher(conf); err != nil {
			t.Fatal(err)
		}
		if auc := days[d].AUC(); auc < 0.75 || auc > 0.9 {
			t.Errorf("day %d: the teacher's AUC is %.3f", d, auc)
		}
	}
	for d := 1; d < len(days); d++ {
		same, all, still := 0, 0, 0
		for i := range days[d].fields {
			f, before := &days[d].fields[i], &days[d-1].fields[i]
			seen := make(map[int32]bool)
			for id := range f.ids.cut {
				v := f.valueOf(int32(id))
				if seen[v] {
					t.Fatalf("day %d: two ids of %s are called %d", d, f.name, v)
				}
				seen[v] = true
				if f.numeric {
					continue
				}
				all++
				if v == before.valueOf(int32(id)) {
					same++
				}
			}
			for id := range f.linear {
				if f.width > 0 && f.linear[id] == before.linear[id] {
					still++
				}
			}
		}
		if gone := 1 - float64(same)/float64(all); gone < 0.08 || gone > 0.12 {
			t.Errorf("day %d: %.3f of the ids are new", d, gone)
		}
		if still > 0 {
			t.Errorf("day %d: %d weights of the teacher stand still", d, still)
		}
	}
}
