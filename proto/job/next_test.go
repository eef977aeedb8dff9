package job

import (
	"reflect"
	"strings"
	"testing"
)

func mustSource(t *testing.T, text string, sets ...string) *Source {
	t.Helper()
	s, err := NewSource("/jobs/job.yaml", []byte(text), sets)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustNext(t *testing.T, earlier *Source, purpose Purpose, in Input) *Job {
	t.Helper()
	next, err := Next(earlier, purpose, in)
	if err != nil {
		t.Fatal(err)
	}
	j, err := next.Job()
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestTheHoldoutOfTheNextJob(t *testing.T) {
	const random = "data.holdout={updates: 0.2};data.holdout.valid=0.3"
	for _, c := range []struct {
		sets    string
		purpose Purpose
		want    *Holdout
	}{
		{"train.seed=1", ForUpdate, &Holdout{Valid: 0.2}},
		{"train.seed=1", ForSingleUpdate, &Holdout{Valid: 0.2}},
		{"train.seed=1", ForRetraining, &Holdout{Column: "day", Newest: 0.2}},
		{"from.model=first", ForRetraining, &Holdout{Column: "day", Newest: 0.2}},
		{"data.holdout.updates=null", ForUpdate, &Holdout{Valid: 0.1}},
		{"data.holdout.valid_from=12", ForUpdate, &Holdout{Valid: 0.2}}, // that bound was for the first files
		{"data.holdout.valid_from=12", ForSingleUpdate, &Holdout{Valid: 0.2}},
		{"data.order=time", ForUpdate, nil},
		{"data.order=time", ForRetraining, &Holdout{Column: "day", Newest: 0.2}},
		{random, ForUpdate, &Holdout{Valid: 0.3}}, // a share fits any file
		{random, ForRetraining, &Holdout{Valid: 0.3, Updates: 0.2}},
	} {
		in := Input{Data: Data{Train: []string{"today.csv"}}, Model: "before"}
		j := mustNext(t, mustSource(t, datedJob, strings.Split(c.sets, ";")...), c.purpose, in)
		if !reflect.DeepEqual(j.Spec.Data.Holdout, c.want) {
			t.Errorf("%s, purpose %d: the holdout is %+v, want %+v", c.sets, c.purpose, j.Spec.Data.Holdout, c.want)
		}
		if warm := j.Spec.From != nil; warm == (c.purpose == ForRetraining) {
			t.Errorf("%s, purpose %d: spec.from is %+v", c.sets, c.purpose, j.Spec.From)
		}
	}
}

func TestNextLeavesTheEarlierJobAsItIs(t *testing.T) {
	text := strings.Replace(datedJob, "train: [log.csv]", "train: &all [log.csv], test: *all", 1)
	earlier := mustSource(t, text, "metadata.labels={team: ads}")
	for _, purpose := range []Purpose{ForUpdate, ForSingleUpdate, ForRetraining} {
		mustNext(t, earlier, purpose, Input{Name: "later", Data: Data{Train: []string{"today.csv"}}, Model: "before", Steady: true})
	}
	j, err := earlier.Job()
	if err != nil {
		t.Fatal(err)
	}
	if changed := Differences(mustParse(t, "/jobs/job.yaml", text), j); changed != nil {
		t.Errorf("the earlier job has changed: %v", changed)
	}
}

// Tomorrow's update reads the stored file, without today's arguments.
func TestAStandaloneFileIsTheSameJob(t *testing.T) {
	for _, sets := range []string{
		"data.holdout.valid_from=2026-03-02", // a file would take these for a date and a number
		"data.fields.item.column=7",
		"from.model=before;data.holdout.test=0.1",
		"from.model=before;data.label_delay={days: 2};updates={}", // only the holdout by time names their column
		"from.model=before;data.label_delay={days: 2};data.order=time",
	} {
		arguments := strings.Split(sets, ";")
		text, err := mustSource(t, datedJob, arguments...).Standalone("/jobs", "")
		if err != nil {
			t.Fatal(err)
		}
		stored, err := Parse("/run/job.yaml", text, nil)
		if err != nil {
			t.Errorf("%s: %v", sets, err)
		} else if changed := Differences(mustParse(t, "/jobs/job.yaml", datedJob, arguments...), stored); changed != nil {
			t.Errorf("%s: the stored job differs: %v", sets, changed)
		}
	}
}

func TestOnlyARetrainingGetsALabelShiftThatFits(t *testing.T) {
	halved := LabelShift{Time: 86400, Before: 0.2, After: 0.1}
	for _, c := range []struct {
		purpose Purpose
		shift   LabelShift
		want    *LabelShift
	}{
		{ForRetraining, halved, &LabelShift{"day", 86400, 0.2, 0.1}},
		{ForUpdate, halved, nil},
		{ForRetraining, LabelShift{}, nil},
		{ForRetraining, LabelShift{Time: 86400, Before: 0.2, After: 1}, nil},
	} {
		got := mustNext(t, mustSource(t, datedJob), c.purpose, Input{Shift: c.shift}).Spec.Data.LabelShift
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("purpose %d with %+v gets %+v", c.purpose, c.shift, got)
		}
	}
}
