package job

import (
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDifferencesNameEveryChangedField(t *testing.T) {
	const path = "../../deploy/jobs/criteo-shaped.yaml"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	parse := func(sets ...string) *Job {
		t.Helper()
		j, err := Parse(path, text, sets)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	before := parse()
	if same := Differences(before, parse("spec.cluster.workers=2")); len(same) > 0 {
		t.Errorf("a default that is written out: %v", same)
	}
	again, err := FromJSON(before.JSON())
	if err != nil {
		t.Fatal(err)
	}
	if same := Differences(before, again); len(same) > 0 {
		t.Errorf("the same job in JSON: %v", same)
	}
	got := Differences(before, parse("spec.train.epochs=9", "spec.model.hidden=[8,4]", "spec.cluster.workers=7", "spec.train.seeds=[1,2]"))
	var paths []string
	for _, d := range got {
		paths = append(paths, d.Path)
	}
	slices.Sort(paths)
	if d := cmp.Diff([]string{"spec.cluster.workers", "spec.model.hidden", "spec.train.epochs", "spec.train.seeds"}, paths); d != "" {
		t.Error(d)
	}
	for _, d := range got {
		if d.Path == "spec.cluster.workers" && d.String() != "spec.cluster.workers: 2 before, 7 now" || d.Path == "spec.train.seeds" && d.String() != "spec.train.seeds: nothing before, [1,2] now" {
			t.Error(d)
		}
	}
	if back := Differences(parse("spec.train.seeds=[1,2]"), before); len(back) != 1 || back[0].String() != "spec.train.seeds: [1,2] before, nothing now" {
		t.Errorf("a field that is gone: %v", back)
	}
}

// An upgrade parses the unchanged file of a running job with newer defaults.
func TestAJobOfTheLastReleaseIsStillTheSameJob(t *testing.T) {
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: j},
spec: {data: {format: tsv, train: [a.tsv], fields: [{name: a}]}}}`
	now := mustParse(t, "job.yaml", text)
	stored := mustParse(t, "job.yaml", text, "spec.data.rules=2").ForRows(1000)
	if d := Differences(stored, now); len(d) > 0 || !SameModel(stored, now) {
		t.Errorf("the jobs differ: %v", d)
	}
}

func TestSetsByNameAreTheEdits(t *testing.T) {
	before := mustParse(t, "job.yaml", dailyJob)
	sets := []string{"data.fields.user=null", "data.fields.price={type: numeric, transform: none}", "data.fields.geo.city={}", "data.dense.age={}", "train.seed=2", "cluster.workers=3"}
	now := mustParse(t, "job.yaml", dailyJob, sets...)
	written := mustParse(t, "job.yaml", dailyJob, "data.fields=[{name: item}, {name: price, type: numeric, transform: none}, {name: geo.city}]", "data.dense=[{name: age}]", "train.seed=2")
	if now.Digest() != written.Digest() {
		t.Errorf("the sets give another job: %v", Differences(written, now))
	}
	want := []string{"data.fields.price.transform=none", "data.fields.geo.city={...}", "data.dense.age={...}", "train.seed=2", "data.fields.user=null"}
	if got := Edits(before, now); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
