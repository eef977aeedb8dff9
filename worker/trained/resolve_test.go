package trained_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/untrained"
)

func TestALocationStandsForItsModelOrSaysWhatToDo(t *testing.T) {
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: tiny},
spec: {defaults: none, data: {format: csv, train: [a.csv], fields: [{name: user}]}, model: {name: lr}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		models, files string
		// want is the folder of the model, or else hint is part of the error.
		want, hint string
		home       bool
	}{
		{models: "artifact", want: "artifact"},
		{models: "artifact", files: "job.json result.json", want: "artifact", home: true},
		{models: "artifact ensemble", files: "tuning.json", want: "ensemble"},
		{models: "artifact", files: "followed.json", hint: "--publish"},
		{files: "tuning.json", hint: "fathom tune --resume"},
		{files: "job.json", hint: "fathom run --resume", home: true},
		{files: "job.json result.json", hint: "fathom export --checkpoint", home: true},
		{files: "changes.json", hint: "apply them first"},
	} {
		dir := filepath.Join(t.TempDir(), artifact.NewestName) // which is not taken for the pointer of a store
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		for name := range strings.FieldsSeq(c.models) {
			if _, err := untrained.Write(t.Context(), filepath.Join(dir, name), j, func(func(*dataset.Batch) bool) {}); err != nil {
				t.Fatal(err)
			}
		}
		for name := range strings.FieldsSeq(c.files) {
			if err := os.WriteFile(filepath.Join(dir, name), j.JSON(), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r, err := trained.Resolve(t.Context(), dir)
		if (r.Home == dir) != c.home {
			t.Errorf("%+v: the working directory is %q", c, r.Home)
		}
		if c.hint != "" {
			if !fault.IsInput(err) || !strings.Contains(err.Error(), c.hint) {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		m, openErr := trained.Open(t.Context(), dir)
		if err != nil || openErr != nil || r.Model != filepath.Join(dir, c.want) {
			t.Fatalf("%+v: %+v, %v, %v", c, r, err, openErr)
		}
		if err := m.Close(); err != nil || m.Name != "tiny" {
			t.Errorf("%+v: it opens %q: %v", c, m.Name, err)
		}
	}
}

func TestALinkToAWorkingDirectoryIsNoPointerOfAStore(t *testing.T) {
	run, link := t.TempDir(), filepath.Join(t.TempDir(), artifact.NewestName)
	if err := errors.Join(os.WriteFile(filepath.Join(run, trained.JobFile), []byte("{}"), 0o600), os.Symlink(run, link)); err != nil {
		t.Fatal(err)
	}
	if r, err := trained.Resolve(t.Context(), link); r.Pointer != nil || r.Home != link {
		t.Errorf("it stands for %+v, %v", r, err)
	}
}
