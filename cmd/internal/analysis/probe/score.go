package probe

import (
	"context"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Score is that of a model on the records.
type Score struct {
	AUC     float64 `json:"auc"`
	LogLoss float64 `json:"logloss"`
	// Losses has the log loss of every record.
	Losses []float64 `json:"-"`
	// byLabel has the scores of the negatives and of the positives.
	byLabel [2][]float32
	// aucs takes its place where each record has an AUC.
	aucs []float64

	// Result has all metrics.
	Result eval.Result `json:"-"`
	// Tasks has the score of each task on the records that have its label. The figures above are then their weighted means.
	Tasks []*Score `json:"-"`
	// share is the part that a task has in these means.
	share float64
}

// ScoreOf scores records with the rows of a model and dense tensors.
func ScoreOf(ctx context.Context, j *job.Job, rows trainer.Weights, dense [][]float32, records []*dataset.Batch) (*Score, error) {
	scorer, err := trainer.NewScorer(j, rows, dense, model.Weights{})
	if err != nil {
		return nil, err
	}
	var scores, labels []float32
	for _, b := range records {
		some, err := scorer.Measured(ctx, b)
		if err != nil {
			return nil, err
		}
		scores, labels = append(scores, some...), append(labels, b.Truth(0, b.N)...)
	}
	return NewScore(j.Head(), scores, labels), nil
}

// NewScore measures predictions against labels.
func NewScore(head *model.Head, predictions, labels []float32) *Score {
	n, tasks := len(labels)/len(head.Tasks()), head.Tasks()
	width := len(predictions) / max(1, n)
	var blocks []*eval.Accumulator // those of workers and of predict, so that the log loss has the same bits
	for lo := 0; lo < n; lo += job.EvaluationBlockRows {
		block, hi := &eval.Accumulator{}, min(lo+job.EvaluationBlockRows, n)
		head.Measure(block, predictions[lo*width:hi*width], labels[lo*len(tasks):hi*len(tasks)], nil)
		blocks = append(blocks, block)
	}
	s := scoreOf(head.Merge(blocks...))
	if head.Plain || n == 0 {
		for _, r := range head.Records(0, predictions, labels) {
			s.add(r)
		}
		return s
	}
	var total float64
	for _, t := range tasks {
		total += float64(t.Weight)
	}
	s.Losses = make([]float64, n)
	for k, t := range tasks {
		own := scoreOf(s.Result.Parts[k])
		own.share, s.Tasks = float64(t.Weight)/total, append(s.Tasks, own)
		for i, r := range head.Records(k, predictions, labels) {
			own.add(r)
			s.Losses[i] += own.share * r.Loss * float64(n) / float64(own.Result.Samples)
		}
	}
	return s
}

func scoreOf(r eval.Result) *Score { return &Score{AUC: r.AUC, LogLoss: r.LogLoss, Result: r} }

func (s *Score) add(r model.Record) {
	if s.Losses = append(s.Losses, r.Loss); r.Label < 0 {
		s.aucs = append(s.aucs, float64(r.Score))
	} else {
		s.byLabel[int(r.Label)] = append(s.byLabel[int(r.Label)], r.Score)
	}
}
