package network

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// TestWhyValuesHaveNoRow: only where values need no count to get one has training never met them.
func TestWhyValuesHaveNoRow(t *testing.T) {
	m := &Unknown{
		name:   "these data",
		fields: []job.Field{{Name: "user"}, {Name: "page"}},
		plan:   &embedding.Plan{Tables: []embedding.Table{{}, {MinCount: 3}}, Fields: [][]embedding.Part{{{Table: 0}}, {{Table: 1}}}},
		of:     []int64{10, 10}, lack: []int64{3, 4},
	}
	var text []string
	for _, n := range m.Notices() {
		finding, _, _ := strings.Cut(n.Text, ";")
		text = append(text, finding)
	}
	want := "values of these data that training never met: user 30%\n" +
		"values of these data that training met never, too rarely (min_count, a budget) or too long ago (expire_steps): page 40%"
	if got := strings.Join(text, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAnEmptyHistoryHasNoUnknownValue(t *testing.T) {
	m := &Unknown{
		fields: []job.Field{{Name: "seen", Sequence: "history"}},
		plan:   &embedding.Plan{Tables: []embedding.Table{{}}, Fields: [][]embedding.Part{{{Table: 0}}}},
		of:     []int64{0}, lack: []int64{0},
		has: func(_ int, keys []shard.Key) (has []bool, _ error) {
			for _, k := range keys {
				has = append(has, k == 1)
			}
			return has, nil
		},
	}
	for _, b := range []dataset.Batch{
		{N: 1, Fields: 1, Keys: []shard.Key{9}, Weights: []float32{0}, Offsets: []int32{0, 1}},
		{N: 1, Fields: 1, Keys: []shard.Key{1, 2}, Weights: []float32{0.5, 0.5}, Offsets: []int32{0, 2}},
	} {
		if err := m.Add(&b); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.Shares()[0].Share; got != 0.5 {
		t.Errorf("the share of unknown values is %v, want 0.5", got)
	}
}
