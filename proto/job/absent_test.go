package job

import (
	"slices"
	"strings"
	"testing"
)

func TestAnAbsentColumnAndItsCrossesRestInAnUpdate(t *testing.T) {
	const fields = "spec.data.fields=[{name: a}, {name: b}, {name: ab, cross: [a, b], statistic: target}]"
	facts := Facts{Records: 10_000, Positives: 0.3, Empty: []string{"b"}}
	first := mustParse(t, "f", bare, fields).Resolve(facts)
	file := mustParse(t, "f", bare, fields, withPlace, "spec.from.model=m", "spec.train.final_stage={}")
	update := func(before *Job, f Facts) *Job {
		next, err := file.GoOn(before, 1000, strings.Repeat("0", 32))
		if err != nil {
			t.Fatal(err)
		}
		stored, err := FromJSON(next.Resolve(f).JSON())
		if err != nil {
			t.Fatal(err)
		}
		return stored
	}
	without := update(first, facts)
	for name, c := range map[string]struct {
		job  *Job
		want []int
	}{
		"a first training":    {first, nil},
		"the update":          {without, []int{1, 2}},
		"its final stage":     {without.InFinalStage(1100, 1000, 0.3), []int{1, 2}},
		"the column's return": {update(without, Facts{Records: 10_000, Positives: 0.3}), nil},
	} {
		if got := c.job.RestingFields(); !slices.Equal(got, c.want) {
			t.Errorf("%s lets the fields %v rest, want %v", name, got, c.want)
		}
	}
}
