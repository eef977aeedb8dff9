package predict

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// predict is Trainer.Predict with the mean of the members' probabilities. The batches are those of the first member.
func (p *Predictions) predict(ctx context.Context, lo, hi int64, f func(first int64, probabilities []float32, b *dataset.Batch) error) error {
	if len(p.trainers) == 1 {
		return p.trainers[0].Predict(ctx, p.split, 0, lo, hi, f)
	}
	others := make([][]float32, len(p.trainers)-1)
	for i, t := range p.trainers[1:] {
		err := t.Predict(ctx, p.split, 0, lo, hi, func(_ int64, probabilities []float32, _ *dataset.Batch) error {
			others[i] = append(others[i], probabilities...)
			return nil
		})
		if err != nil {
			return err
		}
	}
	var mean artifact.Mean
	return p.trainers[0].Predict(ctx, p.split, 0, lo, hi, func(first int64, probabilities []float32, b *dataset.Batch) error {
		mean.Begin(probabilities)
		for _, other := range others {
			mean.Add(other[int(first-lo)*p.head.Width:][:len(probabilities)])
		}
		return f(first, mean.Result(), b)
	})
}

// Evaluate returns the metrics that fathom predict finds on a split of the data d.
func Evaluate(ctx context.Context, models *artifact.Models, d job.Data, split string) (eval.Result, error) {
	p, err := New(ctx, models, d, split, Options{Log: slog.New(slog.DiscardHandler), metricsOnly: true})
	if err != nil {
		return eval.Result{}, err
	}
	err = p.Write(ctx, bufio.NewWriter(io.Discard))
	return p.result, errors.Join(err, p.Close())
}
