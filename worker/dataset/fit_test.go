package dataset

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
)

func TestFitFindsTheDelimiter(t *testing.T) {
	yes := true
	for name, c := range map[string]struct{ text, format, delimiter string }{
		"as trained":     {"item,user\n1,a\n", "csv", ","},
		"semicolons":     {"user;item;price\na;1;2,50\n", "csv", ";"},
		"tabs":           {"user\titem\na\t1\n", "tsv", "\t"},
		"not there":      {"who\tarticle\na\t1\n", "csv", ","},
		"one is missing": {"user\tarticle\na\t1\n", "tsv", "\t"},
		"JSON":           {`{"user": "a"}`, "jsonl", ""},
	} {
		path := filepath.Join(t.TempDir(), "new")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		d, err := Fit(context.Background(), job.Data{Test: []string{path}, Format: "csv", Delimiter: ",", Header: &yes, Fields: []job.Field{{Name: "user"}, {Name: "article", Column: "item"}}})
		if err != nil || d.Format != c.format || d.Delimiter != c.delimiter {
			t.Errorf("%s: format %q, delimiter %q, %v", name, d.Format, d.Delimiter, err)
		}
	}
}

func TestTextsStandBesideTheRecords(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"a.csv": "id,clicked,note\n7,1,\"a, b\"\n08,0,\n", "b.csv": "clicked,id,note\n1,x y,\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var got [][]string
	d := job.Data{Root: dir, Format: "csv", Label: "clicked", Test: []string{"*.csv"}, Fields: []job.Field{{Name: "id"}}}
	for row, err := range Texts(context.Background(), d, []string{"note", "id", "clicked"}) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, append([]string(nil), row...))
	}
	if diff := cmp.Diff([][]string{{"a, b", "7", "1"}, {"", "08", "0"}, {"", "x y", "1"}}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
