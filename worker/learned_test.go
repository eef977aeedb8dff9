package worker

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// clicks returns the records from first to last of a log that has one every minute.
func clicks(first, last int) string {
	var b strings.Builder
	for i := first; i < last; i++ {
		r := rand.New(rand.NewPCG(uint64(i), 1))
		fmt.Fprintf(&b, "%d,%d,u%d,i%d\n", r.IntN(2), 1_770_000_000+60*i, r.IntN(5000), r.IntN(5000))
	}
	return b.String()
}

// reportOn returns what a worker finds in the records of a job whose earlier models have left some marks.
func reportOn(t *testing.T, records, holdout string, learned []string) (*proto.DataReport, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "log.csv")
	if err := os.WriteFile(file, []byte("label,time,user,item\n"+records), 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := job.Parse("job.yaml", fmt.Appendf(nil, `{apiVersion: %s, kind: %s, metadata: {name: log}, spec: {train: {final_stage: {}},
data: {format: csv, train: [%q], holdout: %s, fields: [{name: user}, {name: item}]}}}`, job.APIVersion, job.Kind, file, holdout), nil)
	if err != nil {
		t.Fatal(err)
	}
	j.Spec.Data.Learned = learned
	s := &assignment{agent: &Agent{log: slog.New(slog.DiscardHandler)}}
	if s.data, err = s.agent.open(t.Context(), "log", j); err != nil {
		return nil, err
	}
	defer s.data.close() // read only
	r := describe(s.data.Set, j)
	if err := s.describeFingerprints(t.Context(), r, j); err != nil {
		return nil, err
	}
	return r, s.data.describeTimes(t.Context(), r, j)
}

func TestAnUpdateLeavesOutLearnedRecords(t *testing.T) {
	t.Parallel()
	const byTime, atRandom = `{column: time, valid_from: "1770144000"}`, "{valid: 0.1}"
	marks := func(records, holdout string, learned []string) []string {
		r, err := reportOn(t, records, holdout, learned)
		if err != nil {
			t.Fatal(err)
		}
		return r.GetMarks()
	}
	monday, timeless := marks(clicks(0, 3000), byTime, nil), marks(clicks(0, 3000), atRandom, nil)
	tuesday := marks(clicks(0, 3500), atRandom, monday)
	for name, c := range map[string]struct {
		learned []string
		records string
		// want is the number of records that the job takes, and 0 if it is refused.
		want   uint64
		scored bool
	}{
		"only new records":       {monday, clicks(3000, 3500), 500, true},
		"all records so far":     {monday, clicks(0, 3500), 500, true},
		"the newest first":       {monday, clicks(3000, 3500) + clicks(0, 3000), 500, true},
		"the last days":          {monday, clicks(2000, 3500), 500, true},
		"after a long pause":     {monday, clicks(0, 3000) + clicks(90_000, 90_500), 500, true},
		"the day after":          {tuesday, clicks(0, 3900), 400, true},
		"older, but new records": {monday, clicks(-500, 0), 500, true},
		"the same records":       {monday, clicks(0, 3000), 3000, false},
		"no time column":         {timeless, clicks(0, 3500), 0, false},
		"nothing newer":          {monday, clicks(-500, 3000), 0, false},
	} {
		r, err := reportOn(t, c.records, atRandom, c.learned)
		if c.want == 0 {
			if err == nil || !strings.Contains(err.Error(), "learned") {
				t.Errorf("%s: %v, want a refusal that names the learned records", name, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		train, valid := r.GetSplits()[0], r.GetSplits()[1]
		if got := train.GetRows() + valid.GetRows(); got != c.want || valid.GetSeen() == c.scored {
			t.Errorf("%s: the splits are %v, want %d records, scored: %v", name, r.GetSplits(), c.want, c.scored)
		}
		leftOut := c.want < uint64(strings.Count(c.records, "\n"))
		if told := strings.Contains(fmt.Sprint(r.GetNotices()), "left out"); told != leftOut || (len(r.GetDelayWindow()) > 0) != leftOut {
			t.Errorf("%s: the notices are %v, and the window is %q", name, r.GetNotices(), r.GetDelayWindow())
		}
	}
}
