package gate

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

// day returns the statistics of an ordinary file after some changes.
func day(changes ...func(*measured)) *measured {
	m := &measured{files: []string{"day"}, independent: map[string]float64{"user": 500}, Name: "day", Records: 10000, LabelRate: 0.3,
		Missing: map[string]float64{"user": 0.1}, Unknown: map[string]float64{"user": 0.1}, Cardinality: map[string]float64{"user": 500}, AUC: new(0.8)}
	for _, change := range changes {
		change(m)
	}
	if m.AUC != nil {
		m.setAUC(*m.AUC, m.Records)
	}
	return m
}

func records(n int64) func(*measured)   { return func(m *measured) { m.Records = n } }
func rate(r float64) func(*measured)    { return func(m *measured) { m.LabelRate = r } }
func auc(a float64) func(*measured)     { return func(m *measured) { m.AUC = &a } }
func missing(s float64) func(*measured) { return func(m *measured) { m.Missing["user"] = s } }
func unknown(s float64) func(*measured) { return func(m *measured) { m.Unknown["user"] = s } }
func values(n float64) func(*measured)  { return func(m *measured) { m.Cardinality["user"] = n } }
func first(m *measured)                 { m.First, m.AUC = true, nil }
func released(m *measured)              { m.Failed = true }

func failed(g *job.Gate, m *measured, before ...*measured) string {
	h, c := history{modelAUC: 0.85}, checks{Gate: g.Filled(), verdict: &report.Verdict{}}
	for _, b := range before {
		b.Digest = "another"
		h.add(b.FileStats)
	}
	c.verdict.Failures = c.failures(m, h, ofNewPeriods(false))
	return failures(c)
}

func failures(c checks) string {
	var names []string
	for _, f := range c.verdict.Failures {
		names = append(names, f.Check)
	}
	return strings.Join(names, " ")
}

func TestFileChecks(t *testing.T) {
	week := slices.Repeat([]*measured{day()}, 7)
	after := func(m *measured) []*measured { return append(slices.Clone(week), m) }
	for name, c := range map[string]struct {
		file   *measured
		before []*measured
		want   string
	}{
		"an ordinary day":                     {day(records(7000), rate(0.25), auc(0.76), missing(0.2), unknown(0.3)), week, ""},
		"truncated":                           {day(records(3000)), week, "records"},
		"only a header":                       {day(records(0), rate(0)), week, "records"},
		"three days in one":                   {day(records(30000)), week, "records"},
		"a day after a long history":          {day(), []*measured{day(first, records(5e6))}, ""},
		"tiny files vary by chance":           {day(records(3), rate(0)), []*measured{day(records(12))}, ""},
		"the click rate halves":               {day(rate(0.15)), week, "label_rate"},
		"a high label rate rises":             {day(rate(0.99)), []*measured{day(rate(0.9))}, "label_rate"},
		"rare clicks vary by chance":          {day(rate(0.0002)), []*measured{day(rate(0.0006))}, ""},
		"rare clicks stop":                    {day(rate(0)), []*measured{day(rate(0.003))}, "label_rate"},
		"a first file without clicks":         {day(first, rate(0)), nil, "label_rate"},
		"a lasting change was released":       {day(rate(0.14), auc(0.55)), after(day(released, rate(0.15), auc(0.56))), ""},
		"a holiday was released":              {day(), after(day(released, records(900), rate(0.1))), ""},
		"an old exception is forgotten":       {day(rate(0.1)), slices.Concat([]*measured{day(released, rate(0.1))}, week, week), "label_rate"},
		"an empty column":                     {day(missing(1)), week, "missing"},
		"a sparse column becomes empty":       {day(missing(1)), []*measured{day(missing(0.9))}, "missing"},
		"a nearly empty column varies":        {day(missing(0.995)), []*measured{day(missing(0.98))}, ""},
		"respelled ids":                       {day(unknown(1)), week, "unknown"},
		"half of the users are new":           {day(unknown(0.55)), week, ""},
		"ids that are always new":             {day(unknown(1)), []*measured{day(unknown(0.97))}, ""},
		"a dozen users, all new":              {day(unknown(1), func(m *measured) { m.independent["user"] = 12 }), []*measured{day(unknown(0.8))}, ""},
		"the first file's estimate gives way": {day(unknown(1)), []*measured{day(first, unknown(0.97)), day()}, "unknown"},
		"a constant column":                   {day(values(1)), week, "cardinality"},
		"a column of other ids":               {day(values(5000)), []*measured{day(first)}, "cardinality"},
		"fewer users in a day than in a year": {day(values(50)), []*measured{day(first)}, ""},
		"a weak model has a poor day":         {day(auc(0.528)), []*measured{day(auc(0.59))}, ""},
		"a strong column is dropped":          {day(missing(1), auc(0.6)), week, "missing"},
		"that drop has been accepted":         {day(missing(1), auc(0.6)), slices.Concat(week, []*measured{day(missing(1), auc(0.6))}), ""},
		"shuffled without that column":        {day(missing(1), auc(0.5)), week, "missing file_auc"},
		"shuffled labels":                     {day(auc(0.5)), week, "file_auc"},
		"shuffled after a slow start":         {day(auc(0.5)), slices.Concat([]*measured{day(auc(0.51))}, week), "file_auc"},
		"shuffled on the second day":          {day(auc(0.51)), []*measured{day(first)}, "file_auc"},
		"an overfitted first model":           {day(auc(0.58)), []*measured{day(first)}, ""},
		"every record twice":                  {day(records(20000), func(m *measured) { m.Duplicates = 0.5 }), week, "duplicates"},
		"a copy of an earlier file":           {day(func(m *measured) { m.Digest = "another" }), week, "duplicates"},
	} {
		if got := failed(nil, c.file, c.before...); got != c.want {
			t.Errorf("%s fails %q, want %q", name, got, c.want)
		}
	}
	for _, g := range []*job.Gate{{LabelRateRatio: 2.5}, {Skip: []string{job.CheckLabelRate}}} {
		if got := failed(g, day(rate(0.15)), week...); got != "" {
			t.Errorf("with %+v, half of the clicks fail %q", g, got)
		}
	}
}

// predictions are those of a model that sees the true logit through noise, and adds a bias. Many of them tie.
func predictions(n int, noise, bias float64) *scored {
	truth, blur := rand.New(rand.NewPCG(1, 1)), rand.New(rand.NewPCG(2, uint64(100*noise)))
	var scores, labels []float32
	for range n {
		z := 2 * truth.NormFloat64()
		var label float32
		if truth.Float64() < 1/(1+math.Exp(-z)) {
			label = 1
		}
		labels = append(labels, label)
		scores = append(scores, float32(1/(1+math.Exp(-math.Round(4*(z+noise*blur.NormFloat64()))/4-bias))))
	}
	return newScored(new(job.Job).Head(), scores, labels, nil)
}

func TestListsFailOnlyBeyondChance(t *testing.T) {
	reported := report.LastStep{Events: 500, Recall: 0.5, GuestRecall: 0.3}
	for found, want := range map[report.LastStep]int{
		{Events: 500, Recall: 0.6, GuestRecall: 0.28}: 0,
		{Events: 500, Recall: 0.6, GuestRecall: 0.03}: 1,
		{Events: 500, Recall: 0.2, GuestRecall: 0.03}: 2,
		{Events: 5, Recall: 0.2, GuestRecall: 0}:      0,
	} {
		c := checks{verdict: &report.Verdict{}}
		if c.lists(found, reported); len(c.verdict.Failures) != want {
			t.Errorf("%+v: got %v, want %d failures", found, c.verdict.Failures, want)
		}
	}
}
