package train

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// CheckCompare says why the model of a job cannot be compared, before it is trained.
func CheckCompare(j *job.Job) error {
	switch {
	case j.Spec.Search == nil && !j.Spec.Budget.Serves():
		return errors.New("--compare is about a model that was made small: give --budget, add spec.search, or leave it out")
	case j.Spec.From != nil:
		return errors.New("baselines that saw only the new data would be no match for a warm start: leave out --compare")
	}
	for _, one := range j.PerSeed() {
		if err := baselineJob(one, budget.Baseline{Suffix: budget.OneWidth}, 1).Validate(); err != nil {
			return fmt.Errorf("the job to compare with: %w", err)
		}
	}
	return nil
}

// Compare trains the baselines of an exported model, with their checkpoints below dir, and adds them to its result.
// After a resume, those that the cluster has finished are only scored.
func (s *Session) Compare(ctx context.Context, j *job.Job, r *report.Result, dir string) error {
	winner, err := s.Control.Status(ctx, j.Metadata.Name)
	if err != nil {
		return err
	}
	all, err := budget.Baselines(ctx, r, trained.FinalCheckpoint(winner))
	if err != nil {
		return err
	}
	compared := r.Artifact.Dir
	if measured := winner.GetFinalStage().GetMeasured(); measured != "" && r.Budget != nil {
		// All models are compared as they were before they had seen the held-out records.
		compared = filepath.Join(dir, "measured")
		if err := os.RemoveAll(compared); err != nil { // of an attempt that was killed
			return err
		}
		if _, err := budget.Export(ctx, measured, compared, budget.Options{Root: j.Spec.Data.Root}); err != nil {
			return fmt.Errorf("shrink the model from before the final stage: %w", err)
		}
	}
	r.Passes = passesOf(winner, j.Spec.Search != nil && j.Spec.Search.RetrainFrom == job.FromSupernet)
	fresh := *s
	fresh.Begin.Restore = "" // the search may have gone on from a supernet
	for _, b := range all {
		if b.Missing != "" {
			r.MissingBaselines = append(r.MissingBaselines, report.MissingBaseline{Name: b.Name, Reason: b.Missing})
			continue
		}
		of := baselineJob(j, b, int(r.Passes))
		of.Spec.Checkpoint.Dir = filepath.Join(dir, of.Metadata.Name)
		last, err := fresh.Train(ctx, of)
		if err != nil {
			return fmt.Errorf("train the model to compare with, %s: %w", b.Name, err)
		}
		result := report.Baseline{Name: b.Name, ModelHash: last.GetModelHash(), Passes: passesOf(last, false)}
		for _, u := range last.GetUsage() {
			result.CPUSeconds += u.GetCpuSeconds()
		}
		trained := cmp.Or(last.GetFinalStage().GetMeasured(), trained.FinalCheckpoint(last))
		if err := b.Compare(ctx, trained, j.Spec.Data.Root, compared, &result); err != nil {
			return fmt.Errorf("score the model to compare with, %s: %w", b.Name, err)
		}
		r.Baselines = append(r.Baselines, result)
	}
	return nil
}

// passesOf counts the epochs of a job that is done, with those of its supernet if the model has continued from that.
func passesOf(s *proto.JobStatus, continued bool) uint64 {
	var earlier uint64
	for _, score := range s.GetScores() {
		if continued && score.GetStage() != s.GetStage() {
			earlier = max(earlier, score.GetEpoch())
		}
	}
	return earlier + s.GetEpoch()
}

// baselineJob returns the job of a baseline. It stops by the winner's rule, unless the winner has continued from its
// supernet and so has stopped twice. Then it gets as many passes.
func baselineJob(j *job.Job, b budget.Baseline, passes int) *job.Job {
	of := *j.WithoutSearch()
	if s := j.Spec.Search; s != nil && s.RetrainFrom == job.FromSupernet {
		of = *of.ForEpochs(passes)
	}
	of.Metadata.Name += "-" + b.Suffix
	if len(b.Embedding.Fields) == 0 {
		b.Embedding.MinCount, b.Embedding.ExpireSteps = j.Spec.Embedding.MinCount, j.Spec.Embedding.ExpireSteps
	}
	of.Spec.Embedding = b.Embedding
	of.Spec.Budget.Serving = "100%" // for a last checkpoint that tells which rows are rare
	return new(of.WithDefaults())
}
