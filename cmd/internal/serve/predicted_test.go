package serve

import (
	"encoding/csv"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// predicted scores records as fathom predict does: it reads them from a file.
type predicted struct {
	model *artifact.Artifact
	job   *job.Job
	file  string
}

func newPredicted(tb testing.TB, s *Server) *predicted {
	tb.Helper()
	p := &predicted{file: filepath.Join(tb.TempDir(), "records.csv")}
	var err error
	if p.model, p.job, err = trained.OpenSingle(tb.Context(), s.Models[0].Location); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { p.model.Close() })
	return p
}

// scores returns those of records whose values are the texts of a file.
func (p *predicted) scores(t *testing.T, columns []string, rows [][]string) (all []float32, err error) {
	t.Helper()
	f, err := os.Create(p.file)
	if err != nil {
		t.Fatal(err)
	}
	lines := [][]string{append(slices.Clone(columns), "record")}
	for _, row := range rows {
		lines = append(lines, append(slices.Clone(row), "1")) // a line without any value is none
	}
	if err := csv.NewWriter(f).WriteAll(lines); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	d := p.job.Spec.Data
	d.Train, d.Test = nil, []string{p.file}
	data, err := dataset.OpenScoring(t.Context(), d, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer data.Close()
	scorer, err := trained.Single(p.model, p.job).Scorer()
	if err != nil {
		return nil, err
	}
	split, _ := data.Split("test")
	err = scorer.Scan(t.Context(), split, 0, int64(len(rows)), func(_ int64, probabilities []float32, _ *dataset.Batch) error {
		all = append(all, probabilities...)
		return nil
	})
	return all, err
}

// compare wants the scores of predict for an accepted request.
func (p *predicted) compare(t *testing.T, got []float32, columns []string, rows [][]string) {
	t.Helper()
	if len(got) != len(rows) {
		t.Fatalf("%d scores for %d records", len(got), len(rows))
	}
	if len(rows) == 0 || len(rows) > 100 {
		return // there are no files without records, and long ones say no more
	}
	if !utf8.ValidString(strings.Join(slices.Concat(rows...), "")) {
		return // a file would be read as one of another encoding
	}
	want, err := p.scores(t, columns, rows)
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("served %v, predicted %v, %v\n%q", got, want, err, rows)
	}
}

// allocated fails the test when f takes more memory than any request may that fits into a fuzzer's.
func allocated(t *testing.T, f func()) {
	t.Helper()
	const most = 64 << 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > most {
		t.Errorf("the request took %d MiB", n>>20)
	}
}
