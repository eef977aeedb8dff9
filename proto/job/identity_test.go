package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAWarmStartKeepsTheIdentityOfRecords(t *testing.T) {
	const (
		text      = "{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: a}, spec: {data: {format: csv, train: [a, b], holdout: {valid: 0.1}, fields: [{name: u}, {name: i}, {name: c}]}}}"
		old       = "spec.data.rules=3"
		statistic = "spec.data.fields[3]={name: rate, column: u, statistic: target}"
		slid      = "spec.data.train=[b, c]"
	)
	for _, c := range []struct {
		yesterday, today []string
		want             string // the rules, the identity, and whether a leak is announced
	}{
		{nil, []string{slid, statistic}, "4 neighbors [c i u] false"},
		{nil, []string{"spec.data.fields[3]={name: new}"}, "4 neighbors [c i u] false"},
		{nil, []string{"spec.data.fields=[{name: u}, {name: i}]"}, "4 neighbors [i u] true"},
		{[]string{"spec.data.identity.columns=[id]"}, nil, "4 neighbors [id] false"},
		{[]string{"spec.data.holdout=null"}, nil, "4 content [c i u] false"},
		{[]string{old}, nil, "4 position [c i u] false"},
		{[]string{old, statistic}, []string{slid, statistic}, "3 position [c i u] true"},
		{[]string{old, statistic}, []string{"spec.data.train=[c]", statistic, "spec.data.identity.by=content"}, "3 content [c i u] false"},
	} {
		must := func(j *Job, err error) *Job {
			if err != nil {
				t.Fatal(c, err)
			}
			return j
		}
		settled := func(j *Job) *Job {
			if j = j.ForRows(1000); j.Spec.Data.ChoosesIdentity() {
				j.Spec.Data = j.Spec.Data.WithFits([]Fit{{Identity: ByNeighbors}})
			}
			return j
		}
		before, today := settled(must(Parse("job.yaml", []byte(text), c.yesterday))), must(Parse("job.yaml", []byte(text), append(c.today, "spec.from.model=x")))
		next := must(today.GoOn(before, 10, strings.Repeat("0", 32)))
		lines, err := next.Changes(before)
		leaks, d := slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, "leak") }), next.Spec.Data
		if got := fmt.Sprintf("%d %s %s %t", d.Rules, d.IdentifiedBy(), d.IdentityColumns(), leaks); err != nil || got != c.want {
			t.Errorf("%v: got %s, %v", c, got, err)
		}
		if stored := settled(next); !SameModel(today.AsSubmitted(stored), stored) {
			t.Errorf("%v: submitted again, it is another job", c)
		}
	}
}
