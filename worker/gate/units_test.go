package gate

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/worker/report"
)

func prices(lo, hi float64, misfit bool) *measured {
	return day(func(m *measured) {
		m.Quartiles = map[string][2]float64{"price": {lo, hi}}
		if misfit {
			m.misfits = map[string]string{"price": "its numbers are outside its bins"}
		}
	})
}

func TestANumberFailsIfItJumpsOutOfItsFit(t *testing.T) {
	for name, c := range map[string]struct {
		now, before *measured
		want        string
	}{
		"cents":                     {prices(2000, 6000, true), prices(20, 60, false), "unknown"},
		"thousands":                 {prices(0.02, 0.06, true), prices(20, 60, false), "unknown"},
		"half of the day in cents":  {prices(40, 4000, true), prices(20, 60, false), "unknown"},
		"a counter on its next day": {prices(1250, 1750, true), prices(250, 750, false), ""},
		"a season within the bins":  {prices(2000, 6000, false), prices(20, 60, false), ""},
		"cents were accepted":       {prices(2000, 6000, true), prices(2100, 5900, true), ""},
		"an older record":           {prices(2000, 6000, true), day(), ""},
	} {
		if got := failed(nil, c.now, c.before); got != c.want {
			t.Errorf("%s: it fails %q, want %q", name, got, c.want)
		}
	}
}

func TestAnotherUnitIsUnusualUntilItLasts(t *testing.T) {
	e := &examination{checks: checks{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled(), verdict: &report.Verdict{}}}
	e.history.add(prices(20, 60, false).FileStats)
	w := &walk{examination: e, selected: ofNewPeriods(false), reference: &e.history}
	for i, digest := range []string{"a", "b", "c"} {
		m := prices(2000, 6000, true)
		m.Digest = digest
		passed := w.step(m)
		if lasts := i+1 == timespan.LastingPeriods; (len(passed) > 0) != lasts || m.plausible == lasts {
			t.Fatalf("on day %d, %d periods pass, and the failures are %v", i+1, len(passed), m.failures)
		}
		e.enter(passed, true)
	}
	if len(e.findings) != timespan.LastingPeriods || !e.findings[0].Refit {
		t.Errorf("the findings are %+v", e.findings)
	}
}
