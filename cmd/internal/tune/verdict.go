package tune

import (
	"path/filepath"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// judge returns the publishing gate's verdict on a model that was scored. Like the first model of a run, it has one only if it fails.
func (t *Tuner) judge(m *Model, trial *Trial) (*report.Verdict, error) {
	j, _, err := t.JobWith(trial.Sets)
	if err != nil {
		return nil, err
	}
	scores := report.Result{Metrics: m.Metrics}
	judged := finish.Model{Job: j, WorseThanConstant: scores.WorseThanConstant(j, t.Counts.Splits)}
	return judged.ByOwnScores(), nil
}

// deliver puts the best trial's model where other commands find it, or into trained.CandidateDir if it has failed the gate.
func (t *Tuner) deliver(r *Result, best *Trial) error {
	if !r.Gate.Failed() {
		return artifact.Link(t.artifactOf(best), filepath.Join(t.Dir, trained.ModelDir))
	}
	r.Artifact, r.Best.Artifact = "", filepath.Join(t.Dir, trained.CandidateDir)
	return artifact.Link(t.artifactOf(best), r.Best.Artifact)
}
