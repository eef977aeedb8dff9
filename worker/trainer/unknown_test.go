package trainer

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/coordinator/job"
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
