package gate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
)

// hours dates a period from one hour to another, counted from some midnight.
func hours(from, to int64) func(*measured) {
	return func(m *measured) {
		m.Oldest, m.Time = 20_000*daySeconds+from*3600, 20_000*daySeconds+to*3600-1
		m.short = func() bool { return to-from < 20 }
	}
}

func parts(n int) func(*measured) {
	return func(m *measured) { m.Files, m.FileRecords = n, [2]int64{m.Records / int64(n), m.Records / int64(n)} }
}

func TestTheNumberOfRecordsGoesByDays(t *testing.T) {
	days := func(n int) []*measured { return []*measured{day(hours(0, 24), parts(n)), day(hours(24, 48), parts(n))} }
	var pieces []*measured
	for hour := range int64(6) {
		pieces = append(pieces, day(hours(hour, hour+1), records(400)))
	}
	for name, c := range map[string]struct {
		period *measured
		before []*measured
		fails  bool
	}{
		"a day in one file":                 {day(hours(48, 72)), days(8), false},
		"a day in many parts":               {day(hours(48, 72), parts(500)), days(2), false},
		"one of eight parts":                {day(hours(48, 72), records(1250)), days(8), true},
		"the first three hours in a part":   {day(hours(48, 51), records(1250)), days(8), false},
		"a file that stops at three":        {day(hours(48, 51), records(1250)), days(2), true},
		"a week in one file":                {day(hours(48, 216), records(70000)), days(2), false},
		"a day with the records of a week":  {day(hours(48, 72), records(70000)), days(2), true},
		"the rest of a day":                 {day(hours(48, 72), records(500)), append(days(2), day(hours(48, 72), records(9000))), false},
		"a whole day after single hours":    {day(hours(24, 48), records(9600), parts(24)), pieces, false},
		"a short hour after single hours":   {day(hours(6, 7), records(40)), pieces, true},
		"a day after parts without a time":  {day(hours(48, 72), parts(8)), []*measured{day(records(1250)), day(records(1250))}, false},
		"a short day after a rest of a day": {day(hours(72, 96), records(500)), append(days(2), day(hours(24, 48), records(500), func(m *measured) { m.Rest = true })), true},
	} {
		if got := failed(nil, c.period, c.before...); (got == job.CheckRecords) != c.fails || got != "" && !c.fails {
			t.Errorf("%s fails %q", name, got)
		}
	}
}

func TestALastingChangeIsAcceptedAndNoBrokenDay(t *testing.T) {
	half, none, scrambled := rate(0.15), rate(0), auc(0.5)
	twice := func(m *measured) { m.Duplicates = 0.5 }
	usual := func(*measured) {}
	for name, c := range map[string]struct {
		days []func(*measured)
		held string
	}{
		"two days":              {[]func(*measured){half, half}, "0 1"},
		"three days":            {[]func(*measured){half, half, half, half}, ""},
		"an empty column":       {[]func(*measured){missing(1), missing(1), missing(1)}, ""},
		"around a broken day":   {[]func(*measured){half, none, half, half}, "1"},
		"around a usual day":    {[]func(*measured){half, half, usual, half}, "0 1 3"},
		"three different ways":  {[]func(*measured){half, rate(0.6), half}, "0 1 2"},
		"no positives":          {[]func(*measured){none, none, none}, "0 1 2"},
		"hardly any positives":  {[]func(*measured){rate(0.01), rate(0.01), rate(0.01)}, "0 1 2"},
		"scrambled labels":      {[]func(*measured){scrambled, scrambled, scrambled}, "0 1 2"},
		"every record repeated": {[]func(*measured){twice, twice, twice}, "0 1 2"},
	} {
		e := &examination{checks: checks{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled(), verdict: &report.Verdict{}}}
		e.history.add(day(func(m *measured) { m.Digest = "usual" }).FileStats)
		change := lastingChange{check: checks.file, counted: true}
		for i, differs := range c.days {
			m := day(differs, func(m *measured) { m.Name, m.Digest = fmt.Sprint(i), fmt.Sprint(i) })
			m.Failed = !e.file(m, e.history)
			for _, passed := range e.follow(&change, period{files: []string{m.Name}}, m, e.history) {
				e.history.add(passed.FileStats)
			}
		}
		var held []string
		for i := range c.days {
			if len(e.failuresOf(fmt.Sprint(i))) > 0 {
				held = append(held, fmt.Sprint(i))
			}
		}
		if got := strings.Join(held, " "); got != c.held {
			t.Errorf("with %s, the days %q are held back, want %q", name, got, c.held)
		}
	}
}

func TestSmallerDaysOfALastingChangeBecomeTheReferenceForLateLabels(t *testing.T) {
	e := &examination{checks: checks{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled(), verdict: &report.Verdict{}}}
	changed := func(name string) maturedPeriod {
		return maturedPeriod{period{files: []string{name}}, day(rate(0.15), records(3000), func(m *measured) { m.Name, m.Digest = name, name })}
	}
	usual := maturedPeriod{period{files: []string{"day"}}, day()}
	reference := e.judgeMatured([]maturedPeriod{usual, changed("1"), changed("2"), changed("3")}, []report.FileStats{day().FileStats}, false)
	e.judgeMatured([]maturedPeriod{changed("4")}, reference, false)
	if len(e.verdict.Failures) > 0 {
		t.Errorf("the failures are %v", e.verdict.Failures)
	}
}

func TestADayWithoutPositivesDropsNoCorrection(t *testing.T) {
	scores := func(level float32) *scored {
		return newScored(new(job.Job).Head(), slices.Repeat([]float32{level}, 1000), make([]float32, 1000), nil)
	}
	if c := outcome(scores(0.1), scores(0.3)); c.Wins || !c.Close {
		t.Errorf("the outcome is %+v", c)
	}
}
