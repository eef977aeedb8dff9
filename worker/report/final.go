package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// FinalStage is the training on the held-out records, after the model had been scored on them.
type FinalStage struct {
	Splits  []string `json:"splits"`
	Records uint64   `json:"records"`
	Epochs  uint64   `json:"epochs"`
	// StepsBefore is the last step that was trained before it.
	StepsBefore uint64 `json:"steps_before"`
	// Before has the scores of the measured model, by split. After has those of the exported one, on test files.
	Before map[string]Quality `json:"before"`
	After  map[string]Quality `json:"after,omitempty"`
	// Checkpoint has the measured model.
	Checkpoint string `json:"measured_checkpoint,omitempty"`
}

// addFinalStage follows all that describes the measured model, because it replaces the metrics that were scored again.
func (r *Result) addFinalStage(s *proto.JobStatus, j *job.Job) {
	of := s.GetFinalStage()
	if of == nil {
		return
	}
	r.FinalStage = &FinalStage{Splits: j.FinalSplits(), Records: of.GetRecords(), Epochs: of.GetEpochs(), StepsBefore: of.GetStepsBefore(),
		Before: maps.Clone(r.Metrics), Checkpoint: of.GetMeasured()}
	for _, score := range s.GetScores() {
		if score.GetFinal() {
			r.ScoredAtEnd(score.GetSplit(), QualityOf(score))
		}
	}
}

// ScoredAtEnd adds a score of the model after its final stage, with a warning if the stage has clearly done harm.
func (r *Result) ScoredAtEnd(split string, q Quality) {
	r.Metrics[split], r.FinalStage.After = q, map[string]Quality{split: q}
	if was, ok := r.FinalStage.Before[split]; ok && q.LogLoss > (1+finalHarm)*was.LogLoss && !(q.AUC > was.AUC) {
		r.warnOfScores(fmt.Sprintf("the final stage has raised the loss on %s from %.4f to %.4f: check whether the held-out records are unusual, or remove spec.train.final_stage",
			split, was.LogLoss, q.LogLoss))
	}
}

// finalHarm is the share by which the final stage may raise the loss without a warning.
const finalHarm = 0.02

// Measured returns the scores of the full model that has not seen the held-out records, by split.
func (r *Result) Measured() map[string]Quality {
	if r.FinalStage != nil {
		return r.FinalStage.Before
	}
	if r.shrunk() {
		return r.FullMetrics
	}
	return r.Metrics
}

// measured is the result with those scores as its metrics.
func (r *Result) measured() *Result {
	before := *r
	before.Metrics = r.Measured()
	return &before
}

// stepsBefore is the last step before the final stage, or of all.
func (r *Result) stepsBefore() uint64 {
	if r.FinalStage != nil {
		return r.FinalStage.StepsBefore
	}
	return r.Steps
}

// exported has the scores of a budget's smaller model, or else of the model after the final stage. It is nil if neither was scored.
func (r *Result) exported() *Result {
	if r.shrunk() {
		return &Result{Metrics: r.Metrics}
	}
	if r.FinalStage == nil || len(r.FinalStage.After) == 0 {
		return nil
	}
	return &Result{Metrics: r.FinalStage.After}
}

// finalNote says which model the scores before the final stage belong to, and is empty without one.
func (r *Result) finalNote() string {
	f := r.FinalStage
	if f == nil || r.Recommender != nil { // that has a note of its own
		return ""
	}
	splits := strings.Join(slices.DeleteFunc(slices.Clone(splitOrder), func(name string) bool { return !slices.Contains(f.Splits, name) }), " and ")
	note := fmt.Sprintf("final stage: the exported model has also trained on the %s records of %s", show.Grouped(f.Records), splits)
	if len(f.After) > 0 {
		return note + "; it has a test score of its own, and all other scores are from before that"
	}
	return note + "; all scores are from before that"
}

// finalLines are the note, and the scores of the exported model.
func (r *Result) finalLines() []string {
	if r.finalNote() == "" {
		return nil
	}
	lines := append([]string{""}, show.Wrap(r.finalNote(), 80)...)
	if after := r.exported(); after != nil && !r.shrunk() { // a smaller model has its scores at the top
		lines = append(lines, after.scoreLines()...)
	}
	return lines
}
