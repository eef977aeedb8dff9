package job

import (
	"slices"
	"strings"
	"testing"
)

func withTransforms(sets ...string) (*Job, error) {
	return Parse("job.yaml", []byte(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  data:
    format: csv
    train: [train.csv]
    fields:
      - {name: user}
      - {name: age, type: numeric, transform: quantile}
      - {name: price, type: numeric, transform: standard}
      - {name: hour, column: time, part: hour}
      - {name: both, cross: [user, age]}
`), sets)
}

func TestWrongTransformsAreRefused(t *testing.T) {
	for set, want := range map[string]string{
		"[0].bins=4":                   "only a cross and a field with transform: quantile",
		"[0].edges=[1]":                "only a field with transform: quantile",
		"[0].time_format=yyyymmdd":     "only a field with part",
		"[0].until=time":               "add type: numeric",
		"[1].until=age":                "the age is always 0",
		"[1].until=label":              "is the label",
		"[1].edges=[1, 1.00000001]":    "each larger than the one before",
		"[1].mean=3":                   "only a field with transform: standard",
		"[1].min_count=3":              "always keep their rows",
		"[1].part=hour":                "remove type",
		"[2].mean=3":                   "must be above 0",
		"[3].part=fortnight":           "weekday",
		"[4].column=user":              "reads no column",
		"[4].cross=[user]":             "2 to 4 fields",
		"[4].cross=[user, user]":       "in the cross already",
		"[4].cross=[user, price]":      "give it transform: quantile",
		"[4].cross=[user, both]":       "is a cross or a statistic itself",
		"[4].cross=[user, hour, agee]": "did you mean age?",
	} {
		if _, err := withTransforms("spec.data.fields" + set); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", set, err, want)
		}
	}
}

func TestFitsAreKept(t *testing.T) {
	parse := func(sets ...string) *Job {
		j, err := withTransforms(sets...)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	before := parse()
	before.Spec.Data = before.Spec.Data.WithFits([]Fit{{Field: "age", Edges: []float32{1, 2}}, {Field: "price", Deviation: 3}})
	if !SameModel(parse(), before) || SameModel(parse("spec.data.fields[1].edges=[1, 3]"), before) || SameModel(parse("spec.data.fields[1].bins=5"), before) {
		t.Error("a job is the same as its fitted one exactly if it leaves the fits open")
	}
	for set, refitted := range map[string]bool{"spec.train.epochs=2": false, "spec.data.fields[1].bins=5": true} {
		next, err := parse("spec.from.model=earlier", set).GoOn(before, 1, strings.Repeat("0", 32))
		if err != nil {
			t.Fatal(err)
		}
		changes, err := next.Changes(before)
		if f := next.Spec.Data.Fields; err != nil || f[1].NeedsFit() != refitted || f[2].Deviation != 3 || len(changes) > 0 != refitted {
			t.Errorf("%s: fields %v, changes %q, %v", set, f, changes, err)
		}
	}
}

func TestBinsKeepTheirRows(t *testing.T) {
	j, err := withTransforms("spec.embedding={min_count: 5, expire_steps: 1000}")
	if err != nil {
		t.Fatal(err)
	}
	plan, err := j.Embedding()
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range plan.Tables {
		if bins := slices.Contains(table.Fields, 1); table.ComesAndGoes() == bins {
			t.Errorf("table %s has min_count %d and expire_steps %d", table.Name, table.MinCount, table.ExpireSteps)
		}
	}
}

func TestAFloat32SettingMayBeAtItsBound(t *testing.T) {
	for factor, valid := range map[string]bool{"0.0001": true, "10": true, "0.00009999": false} {
		_, err := withTransforms("spec.data.holdout={valid: 0.1}", "spec.train.final_stage.learning_rate_factor="+factor)
		if (err == nil) != valid {
			t.Errorf("%s: %v", factor, err)
		}
	}
}
