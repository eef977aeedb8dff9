package job

import (
	"reflect"
	"strings"
	"testing"
)

const datedJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: dated}, spec: {defaults: 2, train: {final_stage: {}},
  data: {format: csv, train: [log.csv], fields: [{name: item}], holdout: {column: day, valid_from: "8", updates: 0.2}}}}`

func TestTheSplitsOfAnUpdate(t *testing.T) {
	const warm, ranker = "from.model=before;", "data.group=request;train.listwise=4;"
	for sets, want := range map[string]*Holdout{
		"train.seed=1":                              {Column: "day", ValidFrom: "8", Updates: 0.2},
		warm + "data.train=[today.csv]":             {Valid: 0.2},
		warm + "data.holdout.test=0.1":              {Valid: 0.2, Test: 0.1},
		warm + `data.holdout.valid_from="12"`:       {Column: "day", ValidFrom: "12", Updates: 0.2},
		warm + "data.holdout.updates=null":          {Column: "day", ValidFrom: "8"},
		warm + "data.order=time":                    nil,
		warm + "data.valid=[tomorrow.csv]":          nil,
		warm + ranker + "data.train=[today.csv]":    {Valid: 0.2, Group: "request"},
		warm + ranker + "data.holdout={valid: 0.1}": {Valid: 0.1, Group: "request"},

		warm + "data.valid=[old.csv];data.holdout={valid: 0.1}": {Valid: 0.1},
	} {
		j, err := Parse("job.yaml", []byte(datedJob), strings.Split(sets, ";"))
		if err != nil {
			t.Errorf("%s: %v", sets, err)
		} else if !reflect.DeepEqual(j.Spec.Data.Holdout, want) {
			t.Errorf("%s: the holdout is %+v, want %+v", sets, j.Spec.Data.Holdout, want)
		}
	}
}

// Earlier releases of fathom init wrote no share for updates.
func TestAJobWithOnlyBoundsCanBeFollowedAndUpdated(t *testing.T) {
	old := []byte(strings.Replace(datedJob, ", updates: 0.2", "", 1))
	parsed := func(text []byte, sets ...string) *Job {
		j, err := Parse("job.yaml", text, sets)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	followed := parsed(old, parsed(old).Spec.Data.Holdout.drawnEdit().set(), "from.model=before", "data.train=[today.csv]")
	text, err := Update("job.yaml", old, Data{Train: []string{"today.csv"}})
	if err != nil {
		t.Fatal(err)
	}
	updated := parsed(text, "from.model=before")
	if *followed.Spec.Data.Holdout != (Holdout{Valid: 0.1}) || updated.Digest() != followed.Digest() {
		t.Errorf("a follower holds out %+v, and an update differs in %v", followed.Spec.Data.Holdout, Differences(followed, updated))
	}
}
