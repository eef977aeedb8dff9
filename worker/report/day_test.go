package report

import (
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestDaysInATableAndOnAPage(t *testing.T) {
	day := func(name string, auc Measure, outcome DayOutcome) Day {
		part := Part{Name: name, Records: 1000, Quality: &Quality{AUC: auc, LogLoss: 0.4, Samples: 1000}, Calibration: 1.02}
		return Day{Part: part, LabelRate: new(0.2), Split: "train", Outcome: outcome, Model: "000002"}
	}
	days := []Day{{Name: "history.csv", Outcome: DayPublished, Model: "000001"}, day("monday.csv", 0.8, DayPublished), day("<tuesday>.csv", 0.5, DayHeldBack)}
	days = append(days, day("wednesday.csv", 0.7, DaySetAside))
	days[1].Note = "accepted as a lasting change"
	days[2].Why = "its labels are scrambled"
	table := strings.Join(strings.Fields(strings.Join(DayLines(days), " ")), " ")
	for _, want := range []string{"history.csv - - - - - model 000001", "monday.csv 1,000 0.2000 0.8000 0.4000 1.02 model 000002 NOTE: accepted", "held back its labels are scrambled", "1.02 failed"} {
		if !strings.Contains(table, want) {
			t.Errorf("the table lacks %q:\n%s", want, table)
		}
	}
	var page strings.Builder
	if err := (&Page{Days: days}).Write(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"AUC of the served model", `<circle class="winner"`, `<tr class="odd"><td>&lt;tuesday&gt;.csv`} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestAMissingCalibrationIsToldOnlyAtTheEnd(t *testing.T) {
	for phase, want := range map[proto.Phase]bool{proto.Phase_PHASE_TRAINING: false, proto.Phase_PHASE_DONE: true} {
		s := jobtest.Done()
		s.Phase = phase
		s.Scores = nil
		j := new(job.Job)
		j.Spec.Calibration.Method = job.CalibrationPlatt
		r := new(Result)
		r.addCalibration(s, j)
		if (len(r.Warnings) > 0) != want {
			t.Errorf("in %s the warnings are %q", phase, r.Warnings)
		}
	}
}

func TestTheHistoryFitsATerminal(t *testing.T) {
	var days []Day
	for _, date := range []string{"2026-12-16", "2026-12-17"} {
		d := Day{Outcome: DayPublished, Model: "000002", Note: "a change",
			Name:    "s3://lake/clicks/dt=" + date + "/part-0.parquet",
			Records: 1_500_000, Quality: &Quality{AUC: 0.8}, Split: "train"}
		days = append(days, d)
	}
	lines := NarrowDayLines(days)
	if len(lines) != 5 || len(lines[1]) > 80 || lines[2] != "  NOTE: a change" || !strings.HasPrefix(lines[3], "dt=2026-12-17  1,500,000") {
		t.Errorf("the table is:\n%s", strings.Join(lines, "\n"))
	}
}

func TestAPageHasTheNoteOnATrainingOnce(t *testing.T) {
	noted := Day{Link: 2, Outcome: DayPublished, Note: "a change"}
	rows := newDaysSection([]Day{noted, {Link: 1, Outcome: DayHeldBack}, noted}).Rows
	if rows[0].Remarks != "NOTE: a change" || rows[2].Remarks != "" || rows[2].Odd {
		t.Errorf("the rows are %+v", rows)
	}
}

func TestAPageHasARowForADayWithoutData(t *testing.T) {
	for want, dates := range map[string][]int{
		"d d 2026-01-03 d d":             {1, 2, 4, 5},
		"d 2026-01-03 to 2026-01-05 d d": {1, 2, 6},
		"d d d":                          {1, 8, 15}, // weekly files
	} {
		var days []Day
		for _, date := range dates {
			days = append(days, Day{Name: "d", Time: time.Date(2026, 1, date, 23, 59, 59, 0, time.UTC)})
		}
		var names []string
		for _, row := range newDaysSection(days).Rows {
			names = append(names, row.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("the rows are %q, want %q", got, want)
		}
	}
}
