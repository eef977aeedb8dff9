package finish

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/untrained"
)

// A task of another version of fathom must fail, so that the coordinator does the work itself.
func TestARemoteTaskOfAnUnknownKindIsRefused(t *testing.T) {
	for _, kind := range []proto.RemoteTask_Kind{proto.RemoteTask_KIND_UNSPECIFIED, 99} {
		err := new(Exporter).RunTask(t.Context(), &proto.RemoteTask{Kind: kind, Models: t.TempDir(), Name: "000001"})
		if err == nil || !strings.Contains(err.Error(), "no remote task of kind") {
			t.Errorf("kind %v: %v", kind, err)
		}
	}
}

// done returns the model of a job whose data are gone, and which has left no checkpoint.
func done(t *testing.T, sets ...string) *Model {
	t.Helper()
	j, err := job.Parse(filepath.Join(t.TempDir(), "job.yaml"), []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: tiny},
spec: {defaults: none, data: {format: csv, train: [a.csv], valid: [b.csv], fields: [{name: user}]}, model: {name: fm}}}`), sets)
	if err != nil {
		t.Fatal(err)
	}
	m, err := New(&proto.JobStatus{Job: "tiny", Spec: j.JSON()}, "")
	if err != nil {
		t.Fatal(err)
	}
	m.Result.Splits = map[string]uint64{"train": 1000, "valid": 1000}
	m.Result.Metrics["valid"] = report.Quality{AUC: 0.7, Samples: 1000, MeanLabel: new(0.5)}
	return m
}

func (m *Model) exportUntrained(t *testing.T, o budget.Options) error {
	dir := filepath.Join(t.TempDir(), "artifact")
	_, err := m.Export(t.Context(), dir, o, func() (*artifact.Manifest, error) {
		return untrained.Write(t.Context(), dir, m.Job, func(func(*dataset.Batch) bool) {})
	})
	return err
}

func TestOnlyABudgetNeedsTheCheckpoint(t *testing.T) {
	for _, c := range []struct {
		set, serving string
		refused      bool
	}{{"", "", false}, {"", "auto", true}, {"budget.serving=1MB", "", true}, {"budget.serving=1MB", "none", false}} {
		m := done(t, strings.Fields(c.set)...)
		err := m.exportUntrained(t, budget.Options{Serving: c.serving})
		if c.refused != (m.Result.Artifact == nil) || c.refused != (err != nil) || c.refused && !strings.Contains(err.Error(), "no checkpoint") {
			t.Errorf("%+v: %+v, %v", c, m.Result.Artifact, err)
		}
	}
}

func TestLostDataCostTheExplanationAndNotTheModel(t *testing.T) {
	m := done(t)
	if err := m.exportUntrained(t, budget.Options{}); err != nil {
		t.Fatal(err)
	}
	m.Explain(t.Context())
	if w := m.Result.Warnings; len(w) != 1 || !strings.Contains(w[0], "fathom diagnose --model") || m.Result.Artifact.Bytes <= m.Result.Artifact.FileBytes {
		t.Errorf("the result has %q and %+v", w, m.Result.Artifact)
	}
}

func TestAnEarlyExplanationCountsOnlyIfItHasSucceeded(t *testing.T) {
	m := done(t)
	if err := m.exportUntrained(t, budget.Options{}); err != nil {
		t.Fatal(err)
	}
	s := &proto.JobStatus{Job: "tiny", Spec: m.Job.JSON()}
	if ExplainEarly(t.Context(), s, "") != nil {
		t.Error("a job is explained before its final stage")
	}
	m.Measured = filepath.Join(t.TempDir(), "gone")
	s.FinalStage = &proto.FinalStage{Measured: m.Measured}
	m.Continue(ExplainEarly(t.Context(), s, ""))
	defer m.early.Stop()
	m.Explain(t.Context())
	if w := m.Result.Warnings; len(w) != 1 || !strings.Contains(w[0], "gone") {
		t.Errorf("without the checkpoint, the warnings are %q", w)
	}
	m.early.found = &report.Result{Importance: &report.Importance{Split: "valid"}, Warnings: []string{"early"}}
	m.Explain(t.Context())
	if w := m.Result.Warnings; len(w) != 2 || w[1] != "early" || m.Result.Importance != m.early.found.Importance {
		t.Errorf("the result has %q and %+v", w, m.Result.Importance)
	}
}

func TestAGateThatFailsLetsOnlyAFirstModelPass(t *testing.T) {
	for _, replaces := range []bool{false, true} {
		m := done(t)
		if err := m.SetVerdict(t.Context(), nil, errors.New("no scratch space"), replaces); err != nil || m.Result.Gate.Failed() != replaces {
			t.Errorf("it replaces a model: %t, and the verdict is %+v: %v", replaces, m.Result.Gate, err)
		}
	}
	m := done(t)
	if err := m.SetVerdict(t.Context(), nil, syscall.EIO, true); err == nil || m.Result.Gate != nil {
		t.Errorf("an outage gives the verdict %+v", m.Result.Gate)
	}
}

func TestAWarmStartThatCannotBeCheckedHasNotPassed(t *testing.T) {
	m := done(t, "from.model="+t.TempDir())
	err := errors.Join(m.exportUntrained(t, budget.Options{}), m.Judge(t.Context(), false))
	if m.Result.Gate == nil || m.Result.Gate.Passed {
		t.Errorf("the verdict is %+v: %v", m.Result.Gate, err)
	}
}

func TestAnInterruptedBaselineLetsNoModelPass(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if m := done(t); m.Judge(ctx, false) == nil || m.Result.Gate != nil {
		t.Errorf("there is no error, or the verdict is %+v", m.Result.Gate)
	}
}
