package predict

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

func TestAColumnThatHasGoneEmpty(t *testing.T) {
	models, d, _ := manyRecords(t)
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	sites := []job.SideTable{{Files: []string{write("sites.csv", "site,page\nother,p1\n")}, Key: "site"}}
	for name, c := range map[string]struct {
		records, users int
		missing        float64
		allowed        []string
		tables         []job.SideTable
		named, refused bool
	}{
		"many records":           {records: 500, users: 50, missing: 0.02, named: true, refused: true},
		"few records":            {records: 20, users: 50, missing: 0.02, named: true},
		"one record":             {records: 1, users: 50, missing: 0.02},
		"candidates of one user": {records: 500, users: 1, missing: 0.02, named: true},
		"rare in training":       {records: 500, users: 50, missing: 0.99},
		"allowed":                {records: 500, users: 50, missing: 0.02, allowed: []string{"page"}, named: true},
		"new keys of a table":    {records: 500, users: 50, missing: 0.02, tables: sites, named: true},
	} {
		models.Members[0].Manifest.Fields = []checkpoint.Field{{Name: "user"}, {Name: "page", Missing: c.missing}, {Name: "site"}}
		text := "user,page,site\n"
		for i := range c.records {
			text += fmt.Sprintf("u%d,,s%d\n", i%c.users, i%3)
		}
		d.SideTables = c.tables
		o := Options{Log: slog.New(slog.DiscardHandler), RefusesEmpty: true, AllowEmpty: c.allowed}
		p, err := New(t.Context(), models, d.ToScore([]string{write("new.csv", text)}), "test", o)
		if err != nil {
			t.Fatal(err)
		}
		err = p.Write(t.Context(), bufio.NewWriter(io.Discard))
		said := append(p.Warnings(), fmt.Sprint(err))
		named := slices.ContainsFunc(said, func(s string) bool { return strings.Contains(s, "field page is missing in 100") })
		if named != c.named || (err != nil) != c.refused {
			t.Errorf("%s: %q", name, said)
		}
		p.Close()
	}
}
