package preview

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

func TestALookDrawsAsOnePassOverTheRecordsWould(t *testing.T) {
	t.Parallel()
	const records, wanted = 5*source.BlockRows + 100, 9000
	broken := func(i int) bool { return i%7 == 3 }
	var text strings.Builder
	text.WriteString("label,a,b\n")
	for i := range records {
		if broken(i) {
			text.WriteString("1\n")
		} else {
			fmt.Fprintf(&text, "0,%d,x\n", i)
		}
	}
	file := filepath.Join(t.TempDir(), "train.csv")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for i := range records {
		if left := uint64(records - i); !broken(i) && int(random.Below(0, left, left)) < wanted-len(want) {
			want = append(want, fmt.Sprint(i))
		}
	}
	table, err := LookAt(t.Context(), job.Data{Format: "csv", Rules: job.RulesDefault, Train: []string{file}}, "train", wanted)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range table.Rows {
		got = append(got, row[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("the %d drawn records are not the %d of one pass", len(got), len(want))
	}
	if !strings.Contains(fmt.Sprint(table.Broken), "train.csv:5:") {
		t.Errorf("the first broken record is in line 5, not %v", table.Broken)
	}
}
