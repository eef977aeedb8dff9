package dataset

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
)

func TestTimesInEverySpelling(t *testing.T) {
	first := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, spell := range map[string]func(time.Time) string{
		"ISO":          func(at time.Time) string { return at.Format(time.RFC3339) },
		"seconds":      func(at time.Time) string { return fmt.Sprint(at.Unix()) },
		"milliseconds": func(at time.Time) string { return fmt.Sprint(at.UnixMilli()) },
		"yyyymmdd":     func(at time.Time) string { return at.Format("20060102") },
		"yyyymmddhh":   func(at time.Time) string { return at.Format("2006010215") },
	} {
		t.Run(name, func(t *testing.T) {
			text := "label,user,at\n0,u1,\n1,u1," + spell(first.AddDate(40, 0, 0)) + "\n"
			for i := range 1000 {
				text += fmt.Sprintf("%d,u%d,%s\n", i%2, i%7, spell(first.AddDate(0, 0, i%50)))
			}
			file := filepath.Join(t.TempDir(), "log.csv")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			d := job.Data{Rules: job.RulesDefault, Format: job.FormatCSV, Train: []string{file}, Fields: []job.Field{{Name: "user"}}, Holdout: &job.Holdout{Column: "at", Newest: 0.1}}
			d = job.Job{Spec: job.Spec{Data: d}}.WithDefaults().Spec.Data
			oldest, newest, err := Inventory{}.TimeSpan(t.Context(), d, "at")
			if err != nil || oldest != first.Unix() || newest != first.AddDate(0, 0, 49).Unix() {
				t.Errorf("the records span %v to %v: %v", time.Unix(oldest, 0), time.Unix(newest, 0), err)
			}
			if _, _, err := (Inventory{}).TimeSpan(t.Context(), d, "label"); err == nil {
				t.Error("the labels pass for times")
			}
			set, err := Open(t.Context(), d, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer set.Close()
			if valid, _ := set.Split("valid"); valid.Rows() != 101 {
				t.Errorf("%d records are held out, want the last five days and the one from the future", valid.Rows())
			}
		})
	}
}
