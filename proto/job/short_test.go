package job

import (
	"strings"
	"testing"
)

const proposed = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: guessed}
spec:
  defaults: 2
  data:
    format: csv
    train: [a.csv]
    holdout: {column: time, valid_from: "3"}
    label: y
    fields: [{name: user}, {name: device}, {name: device.os}, {name: price, type: numeric}]
  model: {name: deepfm}
  train: {restore_best: true}
`

func TestAShortJobIsWrittenOverItsProposal(t *testing.T) {
	for _, c := range []struct{ text, set, path, want string }{
		{"data: {train: a.csv}", "", "spec.data.label", `"y"`},
		{"spec: {data: {train: a.csv}, train: {epochs: 3}}", "", "spec.train.epochs", "3"},
		{"{data: {train: a.csv}, train: {epochs: 3}}", "", "spec.train.restore_best", "true"},
		{"{data: {train: a.csv}, metadata: {name: mine}}", "", "metadata.name", `"mine"`},
		{"data: {train: a.csv, holdout: {valid: 0.2}}", "", "spec.data.holdout.column", `""`},
		{"data: {train: a.csv, fields: [{name: city}]}", "", "spec.data.fields[0].name", `"city"`},
		{"data: {train: a.csv}", "train.epochs=2", "spec.train.epochs", "2"},
		{"data: {train: a.csv}", "data.fields.price.bins=8", "spec.data.fields[3].bins", "8"},
		{"data: {train: a.csv}", "data.fields.device.os.max_values=2", "spec.data.fields[2].max_values", "2"},
		{"data: {train: a.csv}", "data.fields.user=null", "spec.data.fields[0].name", `"device"`},
		{"{data: {train: a.csv}, embedding: {tables: per_field}}", "embedding.fields.user.width=2", "spec.embedding.fields[0].name", `"user"`},
	} {
		whole, rest, err := Complete("job.yaml", []byte(c.text), strings.Fields(c.set), func(*Job) ([]byte, error) { return []byte(proposed), nil })
		if err != nil {
			t.Errorf("%+v: %v", c, err)
			continue
		}
		j, err := Parse("job.yaml", whole, rest)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if got := j.Setting(c.path); got != c.want || IsShort(whole) || !IsShort([]byte(c.text)) {
			t.Errorf("%+v: got %s from\n%s", c, got, whole)
		}
	}
}

func TestAFirstMistakeGetsOneHint(t *testing.T) {
	for _, c := range []struct{ text, set, want string }{
		{"model: {name: fm}", "", "data: {train: FILE}"},
		{"data: {train: a.csv}\nepochs: 2", "", "job.yaml:2:1: spec.epochs: unknown field; did you mean spec.train.epochs?"},
		{"data: {train: a.csv}\nmodel:\n  name: din", "", "job.yaml:3:9: spec.model.name: \"din\" is not a model of its own"},
		{"data: {train: a.csv}", "data.fields.prize.bins=2", "did you mean price?"},
		{"data: {train: a.csv}", "data.format=null", "spec.data.format: is required"},
	} {
		_, _, err := Complete("job.yaml", []byte(c.text), strings.Fields(c.set), func(*Job) ([]byte, error) { return []byte(proposed), nil })
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAPlainNumberGetsQuantilesUnlessTheModelHasBegunWithout(t *testing.T) {
	parse := func(sets ...string) *Job {
		j, err := Parse("job.yaml", []byte(proposed), sets)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	goOn := func(before *Job, sets ...string) *Job {
		j, err := parse(append(sets, "from.model=earlier")...).GoOn(before, 10, strings.Repeat("a", 32))
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	const quantile = "data.fields.price.transform=quantile"
	begun := parse("data.fields.price.transform=none")
	for name, c := range map[string]struct {
		job  *Job
		want string
	}{
		"new":                 {parse(), TransformQuantile},
		"no defaults":         {parse("defaults=none"), "none"},
		"restored":            {parse().Like(begun), "none"},
		"warm start":          {goOn(begun), "none"},
		"warm start, changed": {goOn(begun, quantile), TransformQuantile},
	} {
		if got := c.job.Spec.Data.Fields[3].Transform; got != c.want {
			t.Errorf("%s: the transform is %s, want %s", name, got, c.want)
		}
	}
	if parse().Digest() != parse(quantile).Digest() || !SameModel(parse(), begun) {
		t.Error("writing the transform out makes another job")
	}
}

func TestAResourceIsShortWithoutItsFormatOrFeatures(t *testing.T) {
	for data, want := range map[string]bool{
		`{"train": ["a.csv"]}`:                         true,
		`{"format": "csv"}`:                            true,
		`{"fields": [{"name": "a"}]}`:                  true,
		`{"format": "csv", "fields": [{"name": "a"}]}`: false,
		`{"format": "csv", "dense": [{"name": "a"}]}`:  false,
		`{"format": "csv", "events": {}}`:              false,
		`{"format": "synthetic"}`:                      false,
		`{"train": 7}`:                                 false, // Parse says what is wrong
	} {
		if got := IsShortResource([]byte(`{"spec": {"data": ` + data + `}}`)); got != want {
			t.Errorf("%s is short: %t, want %t", data, got, want)
		}
	}
}
