package frontier

import (
	"reflect"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestExpectedCandidatesChangeNothingAndSaveRounds(t *testing.T) {
	for _, serving := range []string{job.AutoBudget, "100KB", "5%"} {
		j := &job.Job{Spec: job.Spec{Budget: job.Budget{Serving: serving}}}
		rounds := 0
		want, err := Search(j.Spec.Budget, func(all []Candidate) ([]Point, error) {
			if all[0].Method != "" {
				rounds++
			}
			return toy(all)
		})
		if err != nil {
			t.Fatal(err)
		}
		var expected, ready []Candidate
		waited := 0
		scorer := func(all []Candidate) ([]Point, error) {
			if slices.ContainsFunc(all, func(c Candidate) bool { return c.Method != "" && c.Method != Full && !slices.Contains(ready, c) }) {
				waited++
			}
			ready = append(ready, expected...)
			return toy(all)
		}
		got, err := SearchAhead(j, scorer, 0, func(likely []Candidate) { expected = likely })
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the frontier is %+v, want %+v: %v", serving, got, want, err)
		}
		if waited > rounds/2 {
			t.Errorf("%s: the search has waited for %d of its %d rounds of points", serving, waited, rounds)
		}
	}
}

func TestAWarmStartThatKeepsItsShapeExpectsNothing(t *testing.T) {
	j := &job.Job{Spec: job.Spec{From: &job.From{}, Budget: job.Budget{Serving: job.AutoBudget}}}
	scorer := func(all []Candidate) ([]Point, error) {
		points, err := toy(all)
		points[0].Earlier = &Candidate{Method: Supernet, Cuts: "l", Budget: job.AutoBudget, TableLoss: 0.001}
		return points, err
	}
	f, err := SearchAhead(j, scorer, 0, func(likely []Candidate) { t.Errorf("it expects %v", likely) })
	if err != nil || len(f.Points) != 2 {
		t.Errorf("the frontier is %+v: %v", f, err)
	}
}
