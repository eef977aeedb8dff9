package report

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
)

func TestATrainingBudgetSaysWhatItHasEvicted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		budget        string
		left, bytes   uint64
		expires       int64
		want, against string
	}{
		"evictions":         {"1MB", 4200, 100, 0, "has evicted 4,200 rows and kept 900", "which had lost rows already"},
		"full, with expiry": {"1MB", 4200, 900_000, 50, "has evicted 4,200 rows, including any that have expired", "which had lost rows already"},
		"only expiry":       {"1MB", 4200, 100, 50, "", "of this run model"},
		"enough room":       {"1MB", 0, 100, 0, "", "of this run model"},
		"no budget":         {"", 4200, 100, 50, "", "of this run model"},
	} {
		j := new(job.Job)
		j.Spec.Budget.Training, j.Spec.Embedding.ExpireSteps = c.budget, c.expires
		j.Spec.Data.Fields = []job.Field{{Name: "user", Statistic: job.StatisticTarget}}
		r := &Result{IDs: []IDCount{{Rows: 900, Expired: c.left}}, Tables: []Table{{Rows: 900, StateBytes: c.bytes}}, Artifact: &Artifact{Bytes: 10}}
		r.Frontier = &frontier.Frontier{Chosen: 2, Points: []frontier.Point{{Bytes: 100}, {Bytes: 10}}}
		r.addEvictions(j)
		r.Metrics = behind(1000).Metrics
		r.AddLinear(linearWith(0.61, 0.6), j)
		said := strings.Join(strings.Fields(strings.Join(r.briefLines(), " ")), " ")
		if !strings.Contains(said, c.want) || !strings.Contains(said, c.against) {
			t.Errorf("%s: the summary lacks %q or %q: %s", name, c.want, c.against, said)
		}
		evicted := c.want != ""
		if strings.Contains(said, "remove the fields with a statistic") != evicted || strings.Contains(said, "fathom tune") == evicted {
			t.Errorf("%s: the summary has the wrong remedies: %s", name, said)
		}
	}
}
