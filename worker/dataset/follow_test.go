package dataset

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// TestArrivals: what a follower takes of a folder, under names that a job with the same root can have.
func TestArrivals(t *testing.T) {
	root := t.TempDir()
	arrive := func(d job.Data) (names []string) {
		t.Helper()
		d.Root, d.Rules = root, job.RulesDefault
		all, err := discovery.Arrivals(t.Context(), d)
		if err != nil {
			t.Fatal(err)
		}
		for _, a := range all {
			names = append(names, a.Name)
		}
		return names
	}
	days := job.Data{Train: []string{"day=*"}, Valid: []string{"day=0/valid.csv"}}
	if got := arrive(days); got != nil {
		t.Errorf("in an empty root: %v", got)
	}
	if err := os.Mkdir(filepath.Join(root, "new"), 0o755); err != nil {
		t.Fatal(err)
	}
	if got := arrive(job.Data{Train: []string{"new"}}); got != nil {
		t.Errorf("in an empty folder: %v", got)
	}
	for _, name := range []string{"day=2/b.csv", "day=1/a.csv", "day=0/valid.csv", "day=3/c.csv.tmp", "day=3/c.part", "day=3/.c.csv", "day=3/_SUCCESS", "day=3/empty.csv"} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		text := "x"
		if filepath.Base(name) == "empty.csv" {
			text = ""
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := arrive(days), []string{"day=1/a.csv", "day=2/b.csv"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	root = filepath.Join(root, "day=")
	if got, want := arrive(job.Data{Train: []string{"../day=1/*.csv"}}), []string{"../day=1/a.csv"}; !slices.Equal(got, want) {
		t.Errorf("beside the root: %v, want %v", got, want)
	}
	absolute := filepath.Join(filepath.Dir(root), "day=1")
	if got, want := arrive(job.Data{Train: []string{absolute}}), []string{absolute + "/a.csv"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
