package dataset

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestIcebergTablesLackTheirDeletedRows(t *testing.T) {
	t.Parallel()
	want := strings.Fields("0 2 6 10 4 3 9 11 5") // by city, and then by age
	for _, table := range []string{"positions", "vectors"} {
		d := dataOf("testdata/iceberg/" + table + "/metadata/version-hint.text")
		d.Format = "parquet"
		if got := kept(t, d, "user")["user"]; !slices.Equal(got, want) {
			t.Errorf("%s has the users %v, want %v", table, got, want)
		}
	}
}

func TestAWriterCountsAsDeadAfterADay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for day, age := range map[string]time.Duration{"dt=1": 25 * time.Hour, "dt=2": 23 * time.Hour} {
		working := filepath.Join(dir, day, "_temporary")
		then := time.Now().Add(-age)
		for _, err := range []error{os.MkdirAll(working, 0o755), os.WriteFile(filepath.Join(dir, day, "a.csv"), []byte("1"), 0o644), os.Chtimes(working, then, then)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	d := dataOf(".")
	d.Root, d.Test = dir, nil
	s, err := TakeSurvey(t.Context(), d)
	if err != nil || len(s.Files) != 2 || s.Files[0].Uncommitted || !s.Files[1].Uncommitted ||
		!slices.Equal(slices.Concat(s.Abandoned, s.Writing), []string{"dt=1/_temporary", "dt=2/_temporary"}) || len(s.Writing) != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}
