package job

import (
	"slices"
	"strings"
	"testing"
)

func TestAnUpdateKeepsTheWeightsOfTargetEncodings(t *testing.T) {
	const (
		fields = "spec.data.fields=[{name: a}, {name: b}, {name: seen, cross: [a], statistic: count}, {name: rate, cross: [a], statistic: target}"
		added  = fields + ", {name: more, cross: [b], statistic: target}]"
	)
	facts := Facts{Records: 10_000, Positives: 0.3}
	update := func(before *Job, sets ...string) *Job {
		file := mustParse(t, "f", bare, append(sets, withPlace, "spec.from.model=m", "spec.train.final_stage={}")...)
		next, err := file.GoOn(before, 1000, strings.Repeat("0", 32))
		if err != nil {
			t.Fatal(err)
		}
		stored, err := FromJSON(next.Resolve(facts).JSON())
		if err != nil {
			t.Fatal(err)
		}
		return stored
	}
	first := mustParse(t, "f", bare, fields+"]", withPlace, "spec.train.final_stage={}").Resolve(facts)
	second, grown := update(first, fields+"]"), update(first, added)
	for name, c := range map[string]struct {
		job  *Job
		want []int
	}{
		"a first training":      {first, nil},
		"its final stage":       {first.InFinalStage(1000, 1000, 0.3), nil},
		"an update":             {second, []int{3}},
		"the update's stage":    {second.InFinalStage(1100, 1000, 0.3), []int{3}},
		"the next update":       {update(second, fields+"]"), []int{3}},
		"an added encoding":     {grown, []int{3}},
		"the day after that":    {update(grown, added), []int{3}},
		"another encoded field": {update(first, strings.Replace(fields, "[a], statistic: target", "[b], statistic: target", 1)+"]"), nil},
	} {
		if got := c.job.UntrainedFields(); !slices.Equal(got, c.want) || len(c.job.RestingFields()) > 0 {
			t.Errorf("%s does not train the fields %v, and does not count %v; want %v and none", name, got, c.job.RestingFields(), c.want)
		}
	}
}
