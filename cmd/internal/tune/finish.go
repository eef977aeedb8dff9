package tune

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Result is what a tuning has found.
type Result struct {
	Job    string   `json:"job"`
	Metric string   `json:"metric"`
	Trials []*Trial `json:"trials"`
	// BestJob is the file of the job that trains Best.
	BestJob  string `json:"best_job"`
	Best     Model  `json:"best"`
	Ensemble *Model `json:"ensemble,omitempty"`
	// Artifact is the directory of the ensemble if there is one, and else of the best model. It is empty if that has failed the Gate.
	Artifact    string          `json:"artifact"`
	Gate        *report.Verdict `json:"gate,omitempty"`
	Notes       []string        `json:"notes,omitempty"`
	WallSeconds float64         `json:"wall_seconds"`
	// CPUSeconds is by role, of the command and its local cluster since the tuning began or was resumed.
	CPUSeconds map[string]float64 `json:"cpu_seconds,omitempty"`

	ranked []*Trial
}

// Model is the model of one trial, or the ensemble of several.
type Model struct {
	Trials    []int  `json:"trials"`
	Artifact  string `json:"artifact"`
	ModelHash string `json:"model_hash"`
	// Metrics are by split. Those of splits that the final stage has trained on are from before it.
	Metrics map[string]report.Quality `json:"metrics"`
	// Before has the scores of all splits before the final stage, if there is one.
	Before map[string]report.Quality `json:"before_final_stage,omitempty"`
	// The best trial has these as in the result of a run.
	Compared   map[string]report.Comparison `json:"baseline_scores,omitempty"`
	Linear     *report.Linear               `json:"linear_baseline,omitempty"`
	Importance *report.Importance           `json:"feature_importance,omitempty"`
}

// Finish writes the best job, its model, its report and the ensemble, in place of those of an earlier end. Only here is the test split scored.
func (t *Tuner) Finish(ctx context.Context) (*Result, error) {
	done := t.ranked()
	switch {
	case len(t.Trials) == 0:
		return nil, fmt.Errorf("the first trial did not end within %s: give it a larger --time", show.Seconds(t.Budget.Seconds))
	case len(done) == 0:
		return nil, fmt.Errorf("no trial has trained a model; the first one failed: %s", t.Trials[0].Error)
	}
	if err := t.checkData(ctx); err != nil {
		return nil, err
	}
	best := done[0]
	r := &Result{Job: t.Name, Metric: t.Metric, Trials: t.Trials, ranked: done, BestJob: filepath.Join(t.Dir, BestJobFile), Artifact: filepath.Join(t.Dir, trained.ModelDir)}
	r.Best = Model{Trials: []int{best.Number}, Artifact: r.Artifact, ModelHash: best.ModelHash, Metrics: map[string]report.Quality{"valid": *best.Valid}}
	if err := t.writeJob(r.BestJob, best); err != nil {
		return nil, err
	}
	for _, name := range []string{trained.ModelDir, trained.CandidateDir, ensembleDir, report.PageFile} {
		if err := os.RemoveAll(filepath.Join(t.Dir, name)); err != nil {
			return nil, err
		}
	}
	if next := t.propose(); next != nil && next.Baseline {
		r.Notes = append(r.Notes, "The time was too short to try both lr and fm.")
	}
	if t.unreadable != nil {
		r.Notes = append(r.Notes, fmt.Sprintf("There is no ensemble and no test score, because this machine cannot read the data: %v", t.unreadable))
	} else if _, _, err := t.evaluateTrials(ctx, []*Trial{best}, t.testSplits(), &r.Best); err != nil {
		return nil, err
	}
	run, err := t.runOf(best)
	if err != nil {
		return nil, err
	}
	m, err := t.judged(ctx, best, run, r.Best)
	if err != nil {
		return nil, err
	}
	r.Gate = m.Result.Gate
	if err := t.deliver(r, best); err != nil {
		return nil, err
	}
	if t.unreadable == nil && !r.Gate.Failed() {
		if err := t.addEnsemble(ctx, r, best, m); err != nil {
			return nil, err
		}
	}
	if r.Best.Before != nil {
		r.Notes = append(r.Notes, finalNote(t.base))
	}
	if err := t.report(ctx, r, best, m, run); err != nil {
		r.Notes = append(r.Notes, fmt.Sprintf("The best trial has no report: %v", err))
	}
	r.WallSeconds = t.spent()
	return r, context.Cause(ctx)
}

// runFile has the result and the curves of a trial, beside its model.
const runFile = "run.json"

// runOf reads the runFile of a trial.
func (t *Tuner) runOf(trial *Trial) (*report.Run, error) {
	stored, err := os.ReadFile(filepath.Join(t.artifactOf(trial), runFile))
	if err != nil {
		return nil, err
	}
	run := &report.Run{Result: &report.Result{Metrics: map[string]report.Quality{}, Splits: map[string]uint64{}}}
	return run, json.Unmarshal(stored, run)
}

// report explains the best model, and writes its page.
func (t *Tuner) report(ctx context.Context, r *Result, best *Trial, m *finish.Model, run *report.Run) error {
	manifest, err := artifact.ReadManifest(r.Best.Artifact)
	if err != nil {
		return err
	}
	m.Job, m.Result.Artifact = t.base, report.ArtifactOf(r.Best.Artifact, manifest)
	if m.Explainable() {
		m.Unexplained(m.ExplainWith(ctx, t.measuredOf(best)))
	}
	r.Best.Compared, r.Best.Linear, r.Best.Importance = m.Result.Compared, m.Result.Linear, m.Result.Importance
	return (&report.Page{Title: t.Name, Runs: []*report.Run{run}}).WriteFile(filepath.Join(t.Dir, report.PageFile))
}

func (t *Tuner) writeJob(path string, best *Trial) error {
	text, err := job.Edit(BestJobFile, []byte(t.Job), best.Sets)
	if err != nil {
		return err
	}
	head := fmt.Appendf(nil, "# The best job of fathom tune: trial %d of %d (%s).\n", best.Number, len(t.Trials), best.changes())
	return train.WriteFile(path, append(head, text...))
}

// testSplits names the test split, if the job has one.
func (t *Tuner) testSplits() []string {
	if d := t.base.Spec.Data; len(d.Test) > 0 || d.Holdout.Tests() || d.Synthetic != nil && d.Synthetic.TestRows > 0 {
		return []string{"test"}
	}
	return nil
}

// addEnsemble writes the ensemble, if it is better than the best trial and passes the publishing gate.
func (t *Tuner) addEnsemble(ctx context.Context, r *Result, best *Trial, judged *finish.Model) error {
	if err := t.scoreCandidates(ctx); err != nil {
		return err
	}
	members := t.scoring.choose(t.candidatesKept(), t.Members, t.value)
	if len(members) > 1 {
		m := &Model{Artifact: filepath.Join(t.Dir, ensembleDir), Metrics: map[string]report.Quality{}}
		e := &artifact.Ensemble{Program: version.Read().Fathom, Name: t.Name}
		var dirs []string
		for _, member := range members {
			m.Trials, dirs = append(m.Trials, member.Number), append(dirs, t.artifactOf(member))
		}
		var err error
		if e.Scores, e.MeasuredScores, err = t.evaluateTrials(ctx, members, slices.Concat([]string{"valid"}, t.testSplits()), m); err != nil {
			return err
		}
		if t.value(m.Metrics["valid"]) > t.value(*best.Valid) && passes(m, judged) {
			if err := artifact.WriteEnsemble(m.Artifact, e, dirs); err != nil {
				return err
			}
			m.ModelHash, r.Ensemble, r.Artifact = e.StateHash, m, m.Artifact
		}
	}
	if t.base.Spec.Data.Retrieval() != nil {
		r.Notes = append(r.Notes, "Retrieval models form no ensemble, because the search needs one vector for each item.")
	} else if r.Ensemble == nil && t.Members > 1 {
		r.Notes = append(r.Notes, "No ensemble was better than the best trial on the validation split.")
	}
	return nil
}

func finalNote(j *job.Job) string {
	const trained = "The exported models have trained on the held-out records too. "
	if j.TestsAtEnd() {
		return trained + "The validation scores are from before that final stage, and the test scores from after it."
	}
	return trained + "All scores are from before that final stage."
}

// evaluateTrials is evaluate for the models of trials. No split is scored by a model that has trained on it. It returns the
// scores of the exported models, and those from before their final stage.
func (t *Tuner) evaluateTrials(ctx context.Context, trials []*Trial, splits []string, m *Model) (scores, before []checkpoint.Score, err error) {
	var measured, exported []string
	for _, trial := range trials {
		measured, exported = append(measured, t.measuredOf(trial)), append(exported, t.artifactOf(trial))
	}
	before, err = t.evaluate(ctx, measured, splits, m)
	if err != nil || slices.Equal(measured, exported) {
		return before, nil, err
	}
	if m.Before = maps.Clone(m.Metrics); !t.base.TestsAtEnd() {
		return []checkpoint.Score{}, before, nil
	}
	scores, err = t.evaluate(ctx, exported, []string{"test"}, m)
	return scores, before, err
}

// evaluate scores splits with the mean of the models in some directories, and adds the metrics to m.
func (t *Tuner) evaluate(ctx context.Context, dirs, splits []string, m *Model) (scores []checkpoint.Score, err error) {
	models := &trained.Models{}
	defer func() { err = errors.Join(err, models.Close()) }()
	for _, dir := range dirs {
		if err := models.Add(ctx, dir); err != nil {
			return nil, err
		}
	}
	for _, split := range splits {
		r, err := predict.Evaluate(ctx, models, t.dataOf(models.Members[0].Job), split)
		if err != nil {
			return nil, fmt.Errorf("score the %s split: %w", split, err)
		}
		m.Metrics[split] = report.Measured(r)
		scores = append(scores, checkpoint.Score{Split: split, Samples: r.Samples, AUC: r.AUC, LogLoss: r.LogLoss, GAUC: r.GAUC, Values: r.Values})
	}
	return scores, nil
}
