package dataset

import (
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestFilesWithTrainedRecordsAreRefused(t *testing.T) {
	t.Parallel()
	train, valid, test := events(1, 3000, 1000, 1000), events(2, 600, 1000, 1000), events(3, 600, 1000, 1000)
	final := job.Spec{Train: job.Train{FinalStage: &job.FinalStage{}}}
	warm := job.Spec{From: &job.From{}}
	// Every record of this log has a copy, and the user has split it at random.
	doubled := slices.Concat(train[:2400], train[:2100], train[2400:])
	for name, c := range map[string]struct {
		spec               job.Spec
		train, valid, test []string
		want               string
	}{
		"own records":                    {final, train, valid, test, ""},
		"few different records":          {final, events(1, 3000, 5, 5), events(2, 600, 5, 5), events(3, 600, 5, 5), ""},
		"duplicates all over the log":    {final, doubled, valid, slices.Concat(train[2100:2300], test), ""},
		"a test cut from the end":        {job.Spec{}, train, valid, train[2400:], "100% of the records of data.test are in the train split"},
		"a part of the validation":       {job.Spec{}, train, slices.Concat(valid, train[:60]), test, "of data.valid are in the train split"},
		"a copy of the file":             {job.Spec{}, train, train, test, "has the same rows as"},
		"a test in an unused validation": {job.Spec{}, train, valid, valid, ""},
		"a test in the final stage":      {final, train, valid, valid[:300], "of data.test are in the valid split"},
		"a warm start on the validation": {warm, train, train, test, ""},
		"a warm start on the test":       {warm, train, valid, train, "has the same rows as"},
	} {
		const header = "label,a,b,id,w\n"
		d := eventData(t, c.train)
		d.Holdout = nil
		d.Valid = []string{write(t, d.Root, "valid.csv", header+strings.Join(c.valid, ""))}
		d.Test = []string{write(t, d.Root, "test.csv", header+strings.Join(c.test, ""))}
		c.spec.Data = d
		shared, err := openShared(t, d, 2)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []*Set{open(t, d), shared} {
			if err := s.CheckOverlap(&job.Job{Spec: c.spec}); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %q", name, err, c.want)
			}
		}
	}
}
