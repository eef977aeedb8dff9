// Package finish has the steps that follow a training: the export within its budget, the publishing gate, and the explanation
// of the model. A Model takes them in a directory, and an Exporter in a model store. Each may be repeated after an interruption.
package finish

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Model is the model of a job that is done. The steps add to its result.
type Model struct {
	gate.Candidate
	// Destination is the directory in which a local run delivers the model, if it passes the publishing gate.
	Destination string
	// early is the explanation that was begun during the final stage, or nil.
	early    *EarlyExplanation
	baseline *baseline
	// snapshot keeps files that have arrived since the job began out of all steps.
	snapshot discovery.Snapshot
	status   *proto.JobStatus
}

// New returns the model of a job's final status. dataRoot is where this machine has the data; empty: where the job says.
func New(s *proto.JobStatus, dataRoot string) (*Model, error) {
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, fmt.Errorf("spec of job %s from the coordinator: %w", s.GetJob(), err)
	}
	j.Spec.Data.Root = cmp.Or(dataRoot, j.Spec.Data.Root)
	r, err := report.New(s)
	m := Of(gate.Candidate{Job: j, Result: r, Splits: s.GetSplits(), Checkpoint: trained.FinalCheckpoint(s), Measured: s.GetFinalStage().GetMeasured()})
	m.snapshot, m.status = s.GetSnapshot(), s
	return m, err
}

// Of returns the model of a job whose status is gone. The candidate's job must have its fitted transforms.
func Of(c gate.Candidate) *Model {
	m := &Model{Candidate: c, baseline: &baseline{job: c.Job}}
	m.Linear = m.linear
	return m
}

// Export writes the model to dir. One with a serving budget comes from its checkpoint, which tells how often values occur,
// and full writes any other.
func (m *Model) Export(ctx context.Context, dir string, o budget.Options, full func() (*artifact.Manifest, error)) (*artifact.Manifest, error) {
	written, err := artifact.ReadManifest(dir)
	switch {
	case !o.Of(m.Job.Spec.Budget).Serves():
		written, err = full()
	case err == nil && written.StateHash == m.Result.ModelHash && (written.Compact() || m.Job.Spec.Budget.Serving == job.AutoBudget) && o.Of(job.Budget{}) == job.Budget{}: // before an interruption
	case m.Checkpoint == "":
		err = fault.Input(fmt.Errorf("job %s has no checkpoint of its trained model, which a budget needs: train it with --budget", m.Result.Job))
	default:
		var found *frontier.Frontier
		if o.Root = m.Job.Spec.Data.Root; o.Found == nil {
			o.Found = func(f *frontier.Frontier) { found = f }
		}
		written, err = budget.Export(m.snapshot.Pin(ctx), m.Checkpoint, dir, o)
		if err == nil && found != nil {
			err = m.Result.SetFrontier(found)
		}
	}
	if err != nil {
		return nil, err
	}
	m.Artifact = dir
	return written, m.Result.AddArtifact(dir, written)
}

// Move renames the directory of the exported model.
func (m *Model) Move(dir string) error {
	if dir == m.Artifact {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	if err := os.Rename(m.Artifact, dir); err != nil {
		return err
	}
	m.Artifact = dir
	m.Result.Artifact.Dir = dir
	return nil
}

// Judge adds the verdict of the publishing gate. With accept, a model that fails is noted as accepted. After an error, another
// attempt may succeed.
func (m *Model) Judge(ctx context.Context, accept bool) error {
	v, failure := gate.Judge(m.snapshot.Pin(ctx), m.Candidate)
	if err := m.SetVerdict(ctx, v, failure, m.Job.Spec.From != nil); err != nil || !accept || !m.Result.Gate.HoldsBack() {
		return err
	}
	m.Result.Gate.Accept()
	return gate.Accept(ctx, cmp.Or(m.Checkpoint, m.Artifact), m.Checkpoint, m.Artifact)
}

// SetVerdict adds the outcome of the publishing gate to the result. If the gate itself has failed, a model that replaces
// another one has not passed. An outage or an interruption decides nothing, and is returned.
func (m *Model) SetVerdict(ctx context.Context, v *report.Verdict, failure error, replaces bool) error {
	switch {
	case failure == nil:
	case ctx.Err() != nil || bucket.Passing(failure, false):
		return failure
	case replaces:
		v = &report.Verdict{Failures: []report.GateFailure{{Check: gate.Unreadable, Reason: "the model cannot be checked: " + failure.Error()}}}
	default:
		v = gate.Decide(m.OwnScores())
		v.Notes = []string{"the model is judged only by its own scores: " + text.Line(failure.Error())}
	}
	m.Result.SetVerdict(v)
	return nil
}

// Explainable reports whether Explain has anything to measure.
func (m *Model) Explainable() bool {
	return m.Result.Search != nil || m.Result.Splits["valid"]+m.Result.Splits["test"] > 0 && m.Job.Spec.Data.Retrieval() == nil
}

// Explain adds what is measured with the data and the exported model, or with the model before its final stage. The model
// does not depend on it, so a failure is a warning.
func (m *Model) Explain(ctx context.Context) {
	if m.Result.Artifact == nil || !m.Explainable() || m.early.addTo(ctx, m) {
		return
	}
	m.Unexplained(trained.WithArtifact(ctx, m.Result.Artifact.Dir, func(a *artifact.Artifact) error { return m.explain(ctx, a) }))
}

// ExplainWith is Explain with the artifact in dir, which must not have trained on the held-out records.
func (m *Model) ExplainWith(ctx context.Context, dir string) error {
	return trained.WithArtifact(ctx, dir, func(a *artifact.Artifact) error { return m.explainBy(ctx, a) })
}

func (m *Model) explain(ctx context.Context, exported *artifact.Artifact) error {
	if m.Measured == "" {
		return m.explainBy(ctx, exported)
	}
	return trained.WithExport(ctx, m.Measured, func(a *artifact.Artifact) error { return m.explainBy(ctx, a) })
}

func (m *Model) explainBy(ctx context.Context, a *artifact.Artifact) error {
	trained, err := trained.ScoringJobOf(a)
	if err != nil {
		return err
	}
	trained.Spec.Data.Root, trained.Spec.Data.CacheBytes = m.Job.Spec.Data.Root, m.Job.Spec.Data.CacheBytes
	trained.Spec.Data.Test, trained.Spec.Data.Synthetic = m.Job.Spec.Data.Test, m.Job.Spec.Data.Synthetic // the job of a trial lacks its test records
	r := m.Result
	ctx = m.snapshot.Pin(ctx)
	defer r.CompareExported()
	var linear *report.Linear
	var untrained error
	var training sync.WaitGroup
	training.Go(func() { linear, untrained = m.linear(ctx) }) // it takes only one core
	err = cmp.Or(r.CountKept(ctx, m.Job, a, trained), explain.Add(ctx, r, m.Job, a, trained))
	training.Wait()
	r.AddLinear(linear, m.Job)
	return cmp.Or(err, untrained)
}

// Unexplained adds a warning with the reason why the explanation is incomplete, unless that is nil.
func (m *Model) Unexplained(why error) {
	if why != nil {
		m.Result.Warnings = append(m.Result.Warnings, text.Line(fmt.Sprintf(
			"the report may lack the feature importance, the linear baseline or the segments: %v; try fathom diagnose --model", why)))
	}
}
