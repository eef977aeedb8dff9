package dataset

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
)

// TestQuotesWithBackslashes reads what Spark writes unless told otherwise.
func TestQuotesWithBackslashes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "part-0.csv")
	text := "title,label\n" + `"the \"best\", he said",1` + "\n" + `"ends in \\",0` + "\n" + `a\b,0` + "\n" + "\"two\nlines \\\"\",1\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d := job.Data{Rules: job.RulesDefault, Format: "csv", Quotes: job.QuotesBackslash, Test: []string{path}}
	var got []string
	for row, err := range Texts(context.Background(), d, []string{"title"}) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, row[0])
	}
	want := []string{`the "best", he said`, `ends in \`, `a\b`, "two\nlines \""}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
