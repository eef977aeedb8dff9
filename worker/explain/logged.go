package explain

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"math"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// These columns of a server's log name a request, and tell its order: the position in a list, or else the score.
const (
	requestColumn  = request.AnsweredPrefix + "request"
	positionColumn = request.AnsweredPrefix + "position"
	scoreColumn    = request.AnsweredPrefix + "score"
)

// addLoggedOrder compares a ranker that was trained on a server's log with the order that it is to replace.
func addLoggedOrder(ctx context.Context, r *report.Result, d job.Data) error {
	if d.Group != requestColumn || !job.FormatNamed(d.Format).Columns {
		return nil
	}
	columns, err := dataset.ColumnsAmong(ctx, d.Only("data.train", d.Train...), positionColumn, scoreColumn)
	if err != nil || len(columns) == 0 {
		return err
	}
	d.Shown = columns[:1]
	for _, split := range []string{"test", "valid"} { // the second has chosen the epoch, which flatters the model
		if r.Measured()[split].Samples == 0 {
			continue
		}
		data, err := dataset.OpenScoring(ctx, d, split, slog.New(slog.DiscardHandler))
		if err != nil {
			return err
		}
		records, _ := data.Split(split) // OpenScoring has opened it
		found, err := measureOrder(ctx, records, columns[0] == positionColumn)
		if err = errors.Join(err, data.Close()); err != nil {
			return err
		}
		if ndcg, ranked := found.Values[eval.NDCG]; ranked {
			r.AddLoggedOrder(report.LoggedOrder{Split: split, GAUC: found.GAUC, NDCG: ndcg})
			return nil
		}
	}
	return nil
}

// measureOrder takes the shown column of some records as their scores, or as their positions. It goes by the first label.
func measureOrder(ctx context.Context, records *dataset.Split, positions bool) (eval.Result, error) {
	next, stop := iter.Pull2(records.Texts(ctx))
	defer stop()
	all, b := new(eval.Accumulator), new(dataset.Batch)
	for lo := int64(0); lo < records.Rows(); lo += probe.PieceRows {
		if err := records.Read(ctx, b, lo, min(lo+probe.PieceRows, records.Rows())); err != nil {
			return eval.Result{}, err
		}
		for i, label := range b.Labels {
			texts, err, _ := next() // it has every record
			if err != nil {
				return eval.Result{}, err
			}
			x, err := dataset.ParseNumber(texts[0])
			if err != nil || math.IsNaN(x) || label != label {
				continue
			}
			if positions {
				x = -x
			}
			score := 0.5 + x/(2+2*math.Abs(x)) // it must lie between 0 and 1
			all.AddGraded(float32(score), label, label, b.Weight(i), b.Groups[min(i, len(b.Groups)):])
		}
	}
	return eval.Merge([]*eval.Accumulator{all}), nil
}
