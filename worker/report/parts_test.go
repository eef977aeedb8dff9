package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// inTime is a job of so many files, all but the last of which are scored.
func inTime(files int) *proto.JobStatus {
	s := jobtest.Done()
	s.Scores = s.Scores[2:] // of the test split
	for i := range files {
		s.Parts = append(s.Parts, &proto.Part{Name: fmt.Sprintf("clicks/day=2026-12-01/hour-%04d.csv", i), Rows: 1000})
		if i < files-1 {
			s.Scores = append(s.Scores, &proto.Score{Split: "train", Part: uint32(i + 1), Samples: 1000, Auc: 0.75, LogLoss: 0.5, MeanPrediction: 0.2, MeanLabel: 0.25})
		}
	}
	return s
}

// TestPartsAreATable: bounded for people, whole for programs, and apart from the scores of the splits.
func TestPartsAreATable(t *testing.T) {
	t.Parallel()
	r, err := New(inTime(1000))
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Parts) != 1000 || r.Parts[998].Calibration != 0.8 || r.Parts[999].Quality != nil {
		t.Errorf("%d parts, the last are %+v", len(r.Parts), r.Parts[998:])
	}
	if _, ok := r.Metrics["train"]; ok || len(r.Metrics) != 1 {
		t.Errorf("the parts are among the splits: %v", r.Metrics)
	}
	want := []string{
		"part                              records     auc  log loss  calibration",
		"…ks/day=2026-12-01/hour-0997.csv    1,000  0.7500    0.5000        0.800",
		"…ks/day=2026-12-01/hour-0998.csv    1,000  0.7500    0.5000        0.800",
		"and 997 earlier parts",
	}
	if diff := cmp.Diff(want, PartLines(r.Parts, 2)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	page := new(strings.Builder)
	if err := (&Page{Title: "hours", Runs: []*Run{{Result: r}}}).Write(page); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"hour-0000.csv: AUC 0.7500", "Log loss of every part", "the 979 before them"} {
		if !strings.Contains(page.String(), text) {
			t.Errorf("the page lacks %q", text)
		}
	}
	if n := len(page.String()); n > 500_000 {
		t.Errorf("the page has %d bytes", n)
	}
}
