package dataset

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// deltaDir has tables that the deltalake package wrote, and the rows that it reads from them.
const deltaDir = "testdata/delta"

func TestDeltaTablesHaveTheRowsOfTheirLog(t *testing.T) {
	t.Parallel()
	var expected map[string]map[string][]string
	text, err := os.ReadFile(filepath.Join(deltaDir, "expected.json"))
	if err == nil {
		err = json.Unmarshal(text, &expected)
	}
	if err != nil || len(expected) != 2 {
		t.Fatal(expected, err)
	}
	// byUser makes the comparison independent of the order of partitions.
	byUser := func(columns map[string][]string) map[string]string {
		rows := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(columns)) {
			for r, user := range columns["user"] {
				rows[user] += columns[name][r] + "|"
			}
		}
		return rows
	}
	for name, want := range expected {
		d := dataOf(filepath.Join(deltaDir, name))
		table, err := preview.Look(t.Context(), d)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(byUser(want), byUser(kept(t, d, table.Columns...))); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	if got := kept(t, dataOf(deltaDir+"/appended"), "user")["user"]; !slices.Equal(got, expected["appended"]["user"]) {
		t.Errorf("appended rows come in the order %v", got)
	}
	if got := kept(t, dataOf(deltaDir+"/changed/city=[gx]*"), "city")["city"]; !slices.Equal(got, []string{"x", "x"}) {
		t.Errorf("two partitions, of which one was deleted, have the rows %v", got)
	}
}

// TestArrivalsOfDeltaTables: a follower's jobs name single files, which must read as they do in the table.
func TestArrivalsOfDeltaTables(t *testing.T) {
	t.Parallel()
	for name, columns := range map[string][]string{"appended": {"user"}, "changed": {"user", "city", "device.os"}} {
		d := dataOf(filepath.Join(deltaDir, name), columns...)
		d.Test = nil
		want := open(t, d).Digest()
		files, err := discovery.Arrivals(t.Context(), d)
		if err != nil {
			t.Fatal(err)
		}
		d.Train = nil
		for _, f := range files {
			if d.Train = append(d.Train, f.Name); !f.Whole || strings.HasSuffix(f.Rewritten, "changed") != (name == "changed") {
				t.Errorf("%+v", f)
			}
		}
		if open(t, d).Digest() != want {
			t.Errorf("the files of %s read differently one by one", name)
		}
	}
}
