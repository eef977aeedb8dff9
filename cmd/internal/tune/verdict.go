package tune

import (
	"context"
	"path/filepath"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// judged returns the model of the best trial, with the test scores in tested and with the publishing gate's verdict. run is the trial's.
func (t *Tuner) judged(ctx context.Context, best *Trial, run *report.Run, tested Model) (*finish.Model, error) {
	j, err := job.FromJSON(run.Spec)
	if err != nil {
		return nil, err
	}
	j.Spec.Data.Root = t.base.Spec.Data.Root
	r := run.Result
	if q, ok := tested.Metrics["test"]; ok {
		r.Metrics["test"], r.Splits["test"] = q, q.Samples
		if f := r.FinalStage; f != nil && tested.Before != nil {
			if f.Before["test"] = tested.Before["test"]; t.base.TestsAtEnd() {
				r.ScoredAtEnd("test", q)
			}
		}
	}
	c := gate.Candidate{Job: j, Result: r, Splits: t.Counts.Splits, Artifact: t.artifactOf(best)}
	if measured := t.measuredOf(best); measured != c.Artifact {
		c.Measured = measured
	}
	m := finish.Of(c)
	if t.unreadable == nil || !j.Gated() {
		return m, m.Judge(ctx, t.Force)
	}
	r.SetVerdict(gate.Decide(m.OwnScores()))
	if t.Force {
		r.Gate.Accept()
	}
	return m, nil
}

// passes reports whether the scores of an ensemble pass the publishing gate, as those of its best member have.
func passes(ensemble *Model, best *finish.Model) bool {
	c := best.Candidate
	c.Result = &report.Result{Metrics: ensemble.Metrics}
	return !c.Job.Gated() || gate.Decide(c.OwnScores()).Passed
}

// deliver puts the best trial's model where other commands find it, or into trained.CandidateDir if the gate holds it back.
func (t *Tuner) deliver(r *Result, best *Trial) error {
	if !r.Gate.HoldsBack() {
		return artifact.Link(t.artifactOf(best), filepath.Join(t.Dir, trained.ModelDir))
	}
	r.Artifact, r.Best.Artifact = "", filepath.Join(t.Dir, trained.CandidateDir)
	return artifact.Link(t.artifactOf(best), r.Best.Artifact)
}
