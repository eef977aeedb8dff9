package dataset

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// writersDir has one table as pyarrow, Polars and DuckDB write it.
const writersDir = "testdata/writers"

// dataOf reads one file or folder as training and as test data.
func dataOf(path string, names ...string) job.Data {
	format := strings.TrimPrefix(filepath.Ext(path), ".")
	if format == "" {
		format = job.FormatParquet
	}
	return job.Data{Rules: job.RulesDefault, Root: ".", Format: format, Train: []string{path}, Test: []string{path}, Fields: fields(names...)}
}

// kept returns columns as fathom predict --keep shows them.
func kept(t *testing.T, d job.Data, columns ...string) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	for row, err := range Texts(t.Context(), d, columns) {
		if err != nil {
			t.Fatal(err)
		}
		for c, name := range columns {
			all[name] = append(all[name], row[c])
		}
	}
	return all
}

// TestEveryWriterGivesTheSameValues: each column has the values that its writer was given, and the same keys in all files.
func TestEveryWriterGivesTheSameValues(t *testing.T) {
	t.Parallel()
	var expected map[string][]string
	text, err := os.ReadFile(filepath.Join(writersDir, "expected.json"))
	if err == nil {
		err = json.Unmarshal(text, &expected)
	}
	files, _ := filepath.Glob(filepath.Join(writersDir, "[dp]*"))
	if err != nil || len(files) < 10 {
		t.Fatal(files, err)
	}
	digests := map[string]string{}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			table, err := preview.Look(t.Context(), dataOf(file))
			if err != nil {
				t.Fatal(err)
			}
			// A field reads a map of words by the path of one key.
			columns := slices.DeleteFunc(slices.Clone(table.Columns), func(name string) bool { return name == "notes" })
			if len(columns) < len(table.Columns) && kept(t, dataOf(file), "notes.k")["notes.k"][0] != "v" {
				t.Error("the path notes.k does not lead into the map")
			}
			got := kept(t, dataOf(file), columns...)
			typed := filepath.Ext(file) != ".csv"
			for _, name := range columns {
				if diff := cmp.Diff(expected[name], got[name]); diff != "" && typed {
					t.Errorf("%s: %.600s", name, diff)
				}
				if name == "label" {
					continue
				}
				digest := open(t, dataOf(file, name)).Digest()
				if first, ok := digests[name]; ok && first != digest {
					t.Errorf("%s has other keys than in the files before", name)
				}
				digests[name] = digest
			}
			grid := slices.ContainsFunc(table.Unusable, func(c preview.UnusableColumn) bool { return c.Name == "grid" })
			if typed && !(grid && slices.Contains(table.Columns, "device.screen.width")) {
				t.Errorf("columns %v, unusable %v", table.Columns, table.Unusable)
			}
		})
	}
	if len(digests) != len(expected)-1 {
		t.Errorf("%d of %d columns were in some file", len(digests), len(expected)-1)
	}
}

// TestOlderRulesKeepTheirValues: a model that was trained on microseconds, raw UUIDs or UTC offsets still gets them.
func TestOlderRulesKeepTheirValues(t *testing.T) {
	t.Parallel()
	for file, changed := range map[string]string{"pyarrow.parquet": "dwell", "duckdb.parquet": "dwell", "pyarrow.arrow": "uuid", "duckdb.csv": "zoned"} {
		for _, name := range []string{changed, "price"} {
			d := dataOf(filepath.Join(writersDir, file), name)
			newest := open(t, d).Digest()
			d.Rules = job.RulesNormal
			if same := open(t, d).Digest() == newest; same == (name == changed) {
				t.Errorf("%s of %s: the same keys by rules 2 and 3: %v", name, file, same)
			}
		}
	}
}

func TestStructIsRefusedWithOneOfItsFields(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"pyarrow.parquet", "pyarrow.arrow"} {
		if _, err := Open(t.Context(), dataOf(filepath.Join(writersDir, file), "device"), quiet()); err == nil || !strings.Contains(err.Error(), ".skipped") {
			t.Errorf("%s: %v", file, err)
		}
	}
}
