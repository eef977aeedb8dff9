package dataset

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/dataset/preview"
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

// publicTable returns the data of one of the tables of Impala's tests, by its hint or its newest metadata file.
func publicTable(t *testing.T, table string) job.Data {
	folder := filepath.Join(realData(t, "iceberg"), "iceberg", table, "metadata")
	names, _ := filepath.Glob(filepath.Join(folder, "*.metadata.json"))
	hints, _ := filepath.Glob(filepath.Join(folder, "version-hint.text"))
	slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) }) // v10 follows v9
	names = append(names, hints...)
	d := dataOf(names[len(names)-1])
	d.Format = job.FormatParquet
	return d
}

// PyIceberg has counted the records.
func TestPublicIcebergTablesAreReadUnlessFathomLacksAFeature(t *testing.T) {
	t.Parallel()
	expected, err := os.ReadFile(filepath.Join(realData(t, "iceberg"), "expected.tsv"))
	if err != nil {
		t.Fatal(err)
	}
	refusals := map[string]string{
		"refused: ORC or Avro": "files in the format", "refused: equality deletes": "equality deletes", "refused: its files lie elsewhere": "is missing",
		"0 records": "",
	}
	for _, line := range strings.Split(strings.TrimSpace(string(expected)), "\n")[1:] {
		table, want, _ := strings.Cut(line, "\t")
		found, err := preview.Look(t.Context(), publicTable(t, table))
		words, refused := refusals[want]
		switch {
		case err != nil && refused && strings.Contains(err.Error(), words):
		case err != nil || found.Broken != nil:
			t.Errorf("%s: %v, want %s", table, err, want)
		case !strings.HasPrefix(want, "read;") && fmt.Sprint(len(found.Rows), " records") != want:
			t.Errorf("%s has %d records, want %s", table, len(found.Rows), want)
		}
	}
	// The first record of each is older than the column. The struct j has no default, but its field has one.
	for _, c := range []struct{ table, column, want string }{
		{"iceberg_v3_all_types", "col_binary", "\x01\x02\x03\x04\x05\x06\x07\x08"},
		{"test_complex_default", "j.f1", ""},
	} {
		if got := kept(t, publicTable(t, "iceberg_v3/"+c.table), c.column)[c.column]; got[0] != c.want {
			t.Errorf("%s of %s is %q, want %q", c.column, c.table, got[0], c.want)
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
	s, err := discovery.TakeSurvey(t.Context(), d)
	if err != nil || len(s.Files) != 2 || s.Files[0].Uncommitted || !s.Files[1].Uncommitted ||
		!slices.Equal(slices.Concat(s.Abandoned, s.Writing), []string{"dt=1/_temporary", "dt=2/_temporary"}) || len(s.Writing) != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}
