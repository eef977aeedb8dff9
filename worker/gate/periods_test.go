package gate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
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

// walked judges some days after a usual one, and names those that fail. The damaged ones have an exclamation mark.
func walked(firstJob bool, days ...func(*measured)) string {
	e := &examination{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled(), verdict: &report.Verdict{}}
	e.Followed = firstJob
	e.history.add(day(func(m *measured) { m.Digest = "usual" }).FileStats)
	w := &walk{examination: e, selected: ofNewPeriods(false), reference: &e.history}
	var all []*measured
	for i, differs := range days {
		all = append(all, day(differs, func(m *measured) { m.Name, m.Digest = fmt.Sprint(i), fmt.Sprint(i) }))
		for _, passed := range w.step(all[i]) {
			e.history.add(passed.FileStats)
		}
	}
	e.enter(all, true)
	var failed []string
	for i, f := range e.findings {
		if all[i].Failed {
			failed = append(failed, f.Name+map[bool]string{false: "!"}[f.Plausible])
		}
	}
	return strings.Join(failed, " ")
}

func TestAFirstJobIsCheckedOnlyForDamage(t *testing.T) {
	if got := walked(true, records(1200), rate(0.1), rate(0), missing(1), auc(0.8)); got != "2!" {
		t.Errorf("the days %q fail", got)
	}
}

func TestAFollowerMindsOnlyAColumnThatIsConstant(t *testing.T) {
	if got := walked(false, values(1), values(30)); got != "0" {
		t.Errorf("the days %q fail", got)
	}
}

func TestALastingChangeIsAcceptedAndNoBrokenDay(t *testing.T) {
	half, none, scrambled := rate(0.15), rate(0), auc(0.5)
	twice := func(m *measured) { m.Duplicates = 0.5 }
	usual := func(*measured) {}
	halfAndFew := func(m *measured) { m.LabelRate, m.Records = 0.15, 1500 }
	otherCauses := func(m *measured) {
		m.AUC = new(0.5)
		m.inputs = dependent
	}
	inverted := func(m *measured) {
		m.AUC = new(0.2)
		m.inputs = dependent
	}
	for name, c := range map[string]struct {
		days []func(*measured)
		held string
	}{
		"two days":              {[]func(*measured){half, half}, "0 1"},
		"three days":            {[]func(*measured){half, half, half, half}, ""},
		"a small first day":     {[]func(*measured){halfAndFew, half, half}, ""},
		"a small second day":    {[]func(*measured){half, halfAndFew, half}, "0 1 2"},
		"an empty column":       {[]func(*measured){missing(1), missing(1), missing(1)}, ""},
		"around a broken day":   {[]func(*measured){half, none, half, half}, "1!"},
		"around a usual day":    {[]func(*measured){half, half, usual, half}, "0 1 3"},
		"three different ways":  {[]func(*measured){half, rate(0.6), half}, "0 1 2"},
		"no positives":          {[]func(*measured){none, none, none}, "0! 1! 2!"},
		"hardly any positives":  {[]func(*measured){rate(0.01), rate(0.01), rate(0.01)}, "0! 1! 2!"},
		"scrambled labels":      {[]func(*measured){scrambled, scrambled, scrambled}, "0! 1! 2!"},
		"a day of other causes": {[]func(*measured){otherCauses, usual}, "0"},
		"another label":         {[]func(*measured){otherCauses, otherCauses, otherCauses}, "0! 1! 2!"},
		"inverted labels":       {[]func(*measured){inverted, usual}, "0!"},
		"every record repeated": {[]func(*measured){twice, twice, twice}, "0! 1! 2!"},
	} {
		if got := walked(false, c.days...); got != c.held {
			t.Errorf("with %s, the days %q are held back, want %q", name, got, c.held)
		}
	}
}

func TestSmallerDaysOfALastingChangeBecomeTheReferenceForLateLabels(t *testing.T) {
	e := &examination{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled(), verdict: &report.Verdict{}}
	changed := func(name string) *measured {
		return day(rate(0.15), records(3000), func(m *measured) { m.Name, m.Digest = name, name })
	}
	reference := e.judgeMatured([]*measured{day(), changed("1"), changed("2"), changed("3")}, []report.FileStats{day().FileStats}, false)
	e.judgeMatured([]*measured{changed("4")}, reference, false)
	if len(e.verdict.Failures) > 0 {
		t.Errorf("the failures are %v", e.verdict.Failures)
	}
}

func TestARetrainedModelCanWinOnASmallDay(t *testing.T) {
	labels := slices.Repeat([]float32{0, 1}, 20)
	guessing := newScored(new(job.Job).Head(), slices.Repeat([]float32{0.5}, 40), labels, nil)
	knowing := newScored(new(job.Job).Head(), slices.Repeat([]float32{0.2, 0.8}, 20), labels, nil)
	if !outcome(guessing, knowing).Wins || outcome(knowing, guessing).Wins {
		t.Errorf("the outcomes are %+v and %+v", outcome(guessing, knowing), outcome(knowing, guessing))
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

func TestALastingChangeOfTheLabelIsNotedWithItsTimeAndRates(t *testing.T) {
	e := &examination{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled(), verdict: &report.Verdict{}}
	// The first day after the change is not accepted with the others. It must not be adjusted as if it had the earlier rate.
	days := []*measured{day(hours(24, 48), rate(0.05)), day(hours(48, 72), rate(0.125)), day(hours(72, 96), rate(0.125)), day(hours(96, 120), rate(0.125))}
	recent := history{files: e.judgeMatured(days, []report.FileStats{day(hours(0, 24), rate(0.25)).FileStats}, false)}
	if want := (job.LabelShift{Time: days[0].Oldest, Before: 0.25}); e.shift != want || recent.meanLabel(days[1].Oldest) != 0.125 {
		t.Errorf("the shift is %+v, to %v", e.shift, recent.meanLabel(want.Time))
	}
}
