package report

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func TestAJobsStatusHasItsVerdict(t *testing.T) {
	failed := &Verdict{Files: make([]FileStats, 1000)}
	for range 1000 {
		failed.Failures = append(failed.Failures, GateFailure{Reason: strings.Repeat("no ", 1000)})
	}
	for _, c := range []struct {
		verdict      *Verdict
		published    string
		want, listed string
	}{
		{nil, "", VerdictNotJudged, "done"},
		{&Verdict{Passed: true}, "models/000001", VerdictPassed, "done"},
		{failed, "", VerdictFailed, "held back"},
		{failed, "models/000001", VerdictAccepted, "done"},
	} {
		stored, err := c.verdict.ForStatus()
		if err != nil || len(stored) > 16<<10 {
			t.Fatalf("the verdict takes %d bytes: %v", len(stored), err)
		}
		s := &proto.JobStatus{Phase: proto.Phase_PHASE_DONE, Verdict: stored, Publication: &proto.Publication{Model: c.published}}
		if got := StatusOf(s).Verdict; got != c.want || State(s) != c.listed {
			t.Errorf("the verdict is %q and the job is %q, want %q and %q", got, State(s), c.want, c.listed)
		}
	}
	if !VerdictOf(&proto.JobStatus{Verdict: []byte("{")}).HoldsBack() {
		t.Error("a damaged verdict lets the model pass")
	}
}
