package job

import (
	"strings"
	"testing"
)

const comeAndGoJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: ids}
spec:
  defaults: none
  data:
    format: csv
    train: [a.csv]
    fields: [{name: user, min_count: 5}, {name: buyer, share: user}, {name: page}, {name: city, min_count: 1, expire_steps: 80}, {name: price, type: numeric}]
  embedding: {min_count: 2}
  train: {batch_size: 100}
`

// TestFieldsSayWhenValuesHaveRows: a field's own settings go before those of all, in a table of its
// own, so that the servers can count by field.
func TestFieldsSayWhenValuesHaveRows(t *testing.T) {
	j := mustParse(t, "job.yaml", comeAndGoJob)
	tables, err := j.Tables()
	if err != nil {
		t.Fatal(err)
	}
	want := []struct {
		name         string
		count, steps int64
	}{{"user", 5, 0}, {"page", 2, 0}, {"city", 1, 80}, {"price", 2, 0}}
	if len(tables) != len(want) {
		t.Fatalf("%d tables, want %d", len(tables), len(want))
	}
	for i, w := range want {
		if got := tables[i]; got.Name != w.name || got.MinCount != w.count || got.ExpireSteps != w.steps {
			t.Errorf("table %s waits for %d, leaves after %d; want %+v", got.Name, got.MinCount, got.ExpireSteps, w)
		}
	}
}

func TestFieldsWithoutARowPerValueHaveNoCounts(t *testing.T) {
	for set, want := range map[string]string{
		"spec.data.fields[1].min_count=3":                                "set that of user",
		"spec.data.fields[4].expire_steps=3":                             "one row for all values",
		"spec.embedding.tables=shared":                                   "spec.data.fields[0].min_count: the fields share a table",
		"spec.embedding.fields=[{name: city, method: hash, buckets: 9}]": "field city has method hash",
	} {
		if _, err := Parse("job.yaml", []byte(comeAndGoJob), []string{set}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", set, err, want)
		}
	}
}

// TestAJobKeepsTheTablesThatItGoesOnFrom, whichever it would have begun with.
func TestAJobKeepsTheTablesThatItGoesOnFrom(t *testing.T) {
	shared := mustParse(t, "job.yaml", small)
	next, err := mustParse(t, "job.yaml", small, "spec.embedding.min_count=3", "spec.from.model=/monday").GoOn(shared, 10, strings.Repeat("0", 32))
	if err != nil {
		t.Fatal(err)
	}
	if tables, err := next.Tables(); err != nil || len(tables) != 1 || tables[0].Name != "rows" || tables[0].MinCount != 3 {
		t.Errorf("tables %+v, error %v", tables, err)
	}
}

func TestEvictionWithinTheEpochsIsWarnedOf(t *testing.T) {
	for _, c := range []struct {
		epochs, expire string
		warned         bool
	}{{"3", "19", true}, {"3", "20", false}, {"1", "19", false}} {
		j := mustParse(t, "job.yaml", small, "spec.embedding={min_count: 2, expire_steps: "+c.expire+"}", "spec.train.epochs="+c.epochs, "spec.train.batch_size=100")
		if got := j.EarlyEviction(1000); strings.Contains(got, "at least 20 ") != c.warned {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
