package finish

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/untrained"
)

// writeTo makes an untrained model in dir the job's own.
func (m *Model) writeTo(t *testing.T, dir string) {
	t.Helper()
	written, err := untrained.Write(t.Context(), dir, m.Job, func(func(*dataset.Batch) bool) {})
	if err != nil {
		t.Fatal(err)
	}
	m.Artifact, m.Result.ModelHash = dir, written.StateHash
}

func TestARunIsLoadedOnlyWithItsOwnModel(t *testing.T) {
	dir, m := t.TempDir(), done(t)
	done(t, "train.seed=7").writeTo(t, filepath.Join(dir, trained.ModelDir))
	m.writeTo(t, filepath.Join(dir, trained.CandidateDir))
	writeResult := func(w io.Writer) error { return report.Write(w, m.Result) }
	if err := errors.Join(m.Save(t.Context(), dir), trained.WriteFile(t.Context(), dir, report.ResultFile, writeResult)); err != nil {
		t.Fatal(err)
	}
	loaded, err := Load(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if loaded.Artifact != m.Artifact {
		t.Errorf("the model is in %s, want %s", loaded.Artifact, m.Artifact)
	}
	if err := os.RemoveAll(m.Artifact); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(t.Context(), dir); !fault.IsInput(err) || !strings.Contains(err.Error(), "lacks the model that the run has trained") {
		t.Errorf("with only another model: %v", err)
	}
}

func TestARunThatFailsAgainstItsParentFailsInAnyStore(t *testing.T) {
	models, parent := t.TempDir(), filepath.Join(t.TempDir(), "parent")
	done(t).writeTo(t, parent)
	done(t).writeTo(t, filepath.Join(models, "000001"))
	m := done(t, "from.model="+parent, "from.state_hash="+strings.Repeat("ab", 16))
	m.writeTo(t, filepath.Join(t.TempDir(), trained.ModelDir))
	records := []byte("label,user\n")
	for i := range 200 {
		records = fmt.Appendf(records, "%d,u%d\n", i%2, i%7)
	}
	root := m.Job.Spec.Data.Root
	err := errors.Join(artifacttest.SetNewest(t.Context(), models, "000001"),
		os.WriteFile(filepath.Join(root, "a.csv"), records, 0o600), os.WriteFile(filepath.Join(root, "b.csv"), records, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	v, err := new(Exporter).JudgeFor(t.Context(), m, models, t.TempDir())
	if err != nil || !v.Failed() || !strings.Contains(v.Failures[0].Reason, parent) {
		t.Errorf("the verdict is %+v: %v", v, err)
	}
}
