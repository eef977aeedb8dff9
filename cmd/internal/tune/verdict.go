package tune

import (
	"context"
	"path/filepath"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// judge returns the publishing gate's verdict on a model that was scored. Like the first model of a run, it has one only if it fails.
func (t *Tuner) judge(ctx context.Context, m *Model, trial *Trial) (*report.Verdict, error) {
	j, _, err := t.JobWith(trial.Sets)
	if err != nil {
		return nil, err
	}
	scores := report.Result{Metrics: m.Metrics}
	judged := finish.Model{Job: j, WorseThanConstant: scores.WorseThanConstant(j, t.Counts.Splits)}
	if t.unreadable == nil {
		judged.Baseline = func(ctx context.Context) ([]report.GateFailure, error) { return t.behindBaseline(ctx, trial) }
	}
	return judged.ByScores(ctx)
}

// behindBaseline returns the failure of a trial that is clearly behind its linear baseline.
func (t *Tuner) behindBaseline(ctx context.Context, trial *Trial) ([]report.GateFailure, error) {
	run, err := t.runOf(trial)
	if err != nil {
		return nil, err
	}
	manifest, err := artifact.ReadManifest(t.measuredOf(trial))
	if err != nil {
		return nil, err
	}
	fitted, err := job.FromJSON(manifest.Job)
	if err != nil {
		return nil, err
	}
	fitted.Spec.Data.Root, fitted.Spec.Data.Synthetic = t.base.Spec.Data.Root, t.base.Spec.Data.Synthetic
	linear, err := explain.Baseline(ctx, run.Result, fitted)
	return run.Result.BehindLinear(linear, t.base), err
}

// deliver puts the best trial's model where other commands find it, or into trained.CandidateDir if it has failed the gate.
func (t *Tuner) deliver(r *Result, best *Trial) error {
	if !r.Gate.Failed() {
		return artifact.Link(t.artifactOf(best), filepath.Join(t.Dir, trained.ModelDir))
	}
	r.Artifact, r.Best.Artifact = "", filepath.Join(t.Dir, trained.CandidateDir)
	return artifact.Link(t.artifactOf(best), r.Best.Artifact)
}
