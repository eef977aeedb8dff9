package probe

import (
	"context"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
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
}

// ScoreOf scores records with the rows of a model and dense tensors.
func ScoreOf(ctx context.Context, j *job.Job, rows trainer.Weights, dense [][]float32, records []*dataset.Batch) (*Score, error) {
	scorer, err := trainer.NewScorer(j, rows, dense, model.Weights{})
	if err != nil {
		return nil, err
	}
	var scores, labels []float32
	for _, b := range records {
		some, err := scorer.Score(ctx, &dataset.Records{Batch: *b})
		if err != nil {
			return nil, err
		}
		scores, labels = append(scores, some...), append(labels, b.Labels...)
	}
	return NewScore(scores, labels), nil
}

// NewScore measures probabilities against labels.
func NewScore(scores, labels []float32) *Score {
	s := &Score{}
	var blocks []*eval.Accumulator // those of workers and of predict, so that the log loss has the same bits
	for lo := 0; lo < len(scores); lo += job.EvaluationBlockRows {
		block, hi := &eval.Accumulator{}, min(lo+job.EvaluationBlockRows, len(scores))
		block.Add(scores[lo:hi], labels[lo:hi], nil)
		blocks = append(blocks, block)
	}
	for i, p := range scores {
		right, label := float64(p), 1
		if labels[i] < 0.5 {
			right, label = 1-right, 0
		}
		s.Losses, s.byLabel[label] = append(s.Losses, -kernel.Ln(max(right, 1e-7))), append(s.byLabel[label], p)
	}
	r := eval.Merge(blocks)
	s.AUC, s.LogLoss = r.AUC, r.LogLoss
	return s
}
