package models

import (
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

func TestTheFormatIsThatOfTheFileName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		out, want string
		refused   bool
	}{{"", "csv", false}, {"scores", "csv", false}, {"scores.txt", "csv", false}, {"a.JSON", "json", false}, {"a.csv", "csv", false}, {"a.parquet", "csv", true}, {"a.arrow", "csv", true}} {
		f := predictFlags{out: c.out, format: "csv"}
		if err := f.formatByName(NewPredict(new(app.App)), "csv", "json"); (err != nil) != c.refused || f.format != c.want {
			t.Errorf("%q: %s, %v", c.out, f.format, err)
		}
	}
}
