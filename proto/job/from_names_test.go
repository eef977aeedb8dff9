package job

import (
	"slices"
	"strings"
	"testing"
)

func TestNamesAreMatched(t *testing.T) {
	const (
		dense     = "spec.data.dense=[{name: a}, {name: b}]"
		tasks     = "spec.data.tasks=[{name: click}, {name: size, type: multiclass, classes: [S, M, L]}]"
		swapped   = "spec.data.tasks=[{name: size, type: multiclass, classes: [L, S, M]}, {name: click}]"
		statistic = "spec.data.fields[3]={name: rate, cross: [item], statistic: target}"
		summed    = "spec.model={embedding_dim: 3, blocks: [{name: e, type: embedding}, {name: c, type: linear, inputs: [e], task: click}, {name: s, type: sum_vectors, inputs: [e], task: size}]}"
	)
	for _, c := range []struct {
		yesterday   []string
		today, want string
	}{
		{[]string{dense}, "spec.data.dense=[{name: b}, {name: a}]", ""},
		{[]string{dense}, "spec.data.dense=[{name: c}, {name: a}, {name: b}]", "dense input c is new"},
		{[]string{dense}, "spec.data.dense=[{name: b}]", "dense input a is removed"},
		{[]string{dense}, "spec.data.dense[1].transform=log", "dense input b: transform was standard and is log"},
		{[]string{tasks}, swapped, ""},
		{[]string{tasks, statistic}, swapped, ""},
		{[]string{tasks}, "spec.data.tasks[1].classes=[XS, S, M, L]", `class "XS" of task size is new`},
		{[]string{tasks}, "spec.data.tasks[0].column=tap", "task click: column was click and is tap"},
		{[]string{tasks, statistic}, "spec.data.tasks[0].name=buy", "the job no longer has that task"},
		{[]string{swapped, statistic}, "spec.data.tasks[0].classes=[S, M, L]", ""},
		{[]string{swapped, statistic, "spec.data.rules=3"}, "spec.data.tasks[0].classes=[S, M, L]", "with new ones last"},
		{[]string{swapped, statistic, "spec.data.rules=3"}, "spec.data.tasks[0].classes=[L, S, M, XL]", `class "XL" of task size is new`},
		{[]string{tasks, summed}, swapped, "list the classes as before"},
	} {
		before, next, err := continued(t, c.yesterday, c.today)
		var lines []string
		if err == nil {
			lines, err = next.Changes(before)
			if slices.Contains(c.yesterday, statistic) && next.Spec.Data.Tasks[0].Name != before.Spec.Data.Tasks[0].Name {
				t.Errorf("%s: the statistic counts another task", c.today)
			}
		}
		if err != nil {
			lines = []string{err.Error()}
		}
		if len(lines) != min(1, len(c.want)) || !strings.Contains(strings.Join(lines, ""), c.want) {
			t.Errorf("%s, then %s: got %q, want %q", c.yesterday, c.today, lines, c.want)
		}
	}
}

func TestClassesKeepTheirShares(t *testing.T) {
	before := Data{Tasks: []Task{{Name: "size", Classes: []string{"S", "M", "L"}, Deviation: 1, Shares: []float32{0.125, 0.5, 0.375}}}}
	today := []Fit{{Field: "size", Deviation: 1, Shares: []float32{0.25, 0.5, 0.25}}}
	for classes, want := range map[string][]float32{"LSM": {0.375, 0.125, 0.5}, "LXS": {0.375, 0.5, 0.125}, "ML": {0.5, 0.375}} {
		d := Data{Tasks: []Task{{Name: "size", Classes: strings.Split(classes, "")}}}.FittedLike(before).WithFits(today)
		if got := d.Tasks[0].Shares; !slices.Equal(got, want) {
			t.Errorf("the classes %s have the shares %v, want %v", classes, got, want)
		}
	}
}
