package request

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/job"
)

func TestOnlyASmallJobGetsOnePod(t *testing.T) {
	const file = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks},
		spec: {data: {format: csv, root: "s3://data", train: [a.csv], fields: [{name: user}]}, model: {name: fm}}}`
	for title, c := range map[string]struct {
		change func(*Request)
		onePod bool
	}{
		"small":        {func(*Request) {}, true},
		"as released":  {func(r *Request) { r.Launch.Layout = "" }, false},
		"many rows":    {func(r *Request) { r.Launch.Rows = 3_000_000 }, false},
		"many records": {func(r *Request) { r.Launch.TrainRows = 20_000_000 }, false},
		"workers":      {func(r *Request) { r.Sets = []string{"spec.cluster.workers=2"} }, false},
		"no store":     {func(r *Request) { r.Launch.Publish = "" }, false},
		"follower":     {func(r *Request) { r.Launch.Follow = true }, false},
		"by request":   {func(r *Request) { r.Launch.Layout, r.Launch.Rows = LayoutPod, 3_000_000 }, true},
	} {
		r := Request{File: "job.yaml", Text: []byte(strings.ReplaceAll(file, "\t", " ")), Labels: map[string]string{"team": "ads", "helm.sh/chart": "app-1"},
			Launch: job.Launch{Image: "fathom:v1", Publish: "s3://models", Rows: 1_000_000, Layout: LayoutAuto,
				Patch: []map[string]any{{"kind": "Pod", "spec": map[string]any{"tolerations": []any{map[string]any{"key": "spot"}}, "affinity": map[string]any{"$patch": "delete"}}}}}}
		c.change(&r)
		j, err := r.Resolve()
		if err != nil {
			t.Fatal(title, err)
		}
		rendered, err := j.Render("ml")
		if err != nil {
			t.Fatal(title, err)
		}
		yaml, err := manifest.YAML(rendered.Objects)
		if err != nil {
			t.Fatal(title, err)
		}
		pods := 4 // of templates
		if c.onePod {
			pods = 1
		}
		for text, want := range map[string]int{"kind: StatefulSet": pods - 1, "team: ads": pods, "key: spot": pods, "helm.sh": 0, "affinity": 0} {
			if got := strings.Count(string(yaml), text); got != want {
				t.Errorf("%s: the objects have %q %d times, want %d", title, text, got, want)
			}
		}
		if !job.SameModel(rendered.Job, j.Job) || c.onePod && rendered.Job.Spec.Checkpoint.EveryMinutes == 0 {
			t.Errorf("%s: the launched job is %s", title, rendered.Job.JSON())
		}
	}
}

func TestAJobThatCannotStartIsNotRendered(t *testing.T) {
	const file = "{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks}, spec: {" +
		"data: {format: csv, root: 's3://data', train: [a.csv], fields: [{name: user}]}, model: {name: fm}, checkpoint: {at_end: true}}}"
	for publish, refused := range map[string]bool{"": true, "s3://models": false} {
		j, err := Request{File: "job.yaml", Text: []byte(file), Launch: job.Launch{Image: "fathom:v1", Publish: publish, Rows: 1000}}.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		_, err = j.Render("ml")
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "spec.checkpoint.at_end needs a place for checkpoints") {
			t.Errorf("with the store %q: %v", publish, err)
		}
	}
}
