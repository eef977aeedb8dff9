package predict

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fathom-train/fathom/cmd/internal/correction"
	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// FeedbackTime returns the column of the records' times for a replay, which must be the last one that the data show.
func FeedbackTime(j *job.Job) (string, error) {
	if err := correction.Check(j.Head()); err != nil {
		return "", fault.Input(fmt.Errorf("--feedback-delay: %w", err))
	}
	return cmp.Or(correction.TimeColumn(j), intake.TimeMember), nil
}

// replay returns the scores that a server gives the records, if each label comes back after the question's delay.
func (p *Predictions) replay(ctx context.Context, q *Question) ([]float32, error) {
	member := p.models.Members[0]
	learner := correction.NewLearner(correction.FieldsOf(p.source, member.Manifest.Fields), intake.Defaults.Max)
	width := learner.Width()
	var all []*correction.Label
	var piece network.Scored
	for lo := int64(0); lo < p.records.Rows(); lo += probe.PieceRows {
		if err := p.scorer.ScoreRows(ctx, p.records, network.Range{Lo: lo, Hi: min(lo+probe.PieceRows, p.records.Rows())}, &piece); err != nil {
			return nil, err
		}
		keys := learner.Keys(make([]shard.Key, 0, width*piece.N), &piece.Batch)
		for i, truth := range piece.Truth(0, piece.N) {
			all = append(all, &correction.Label{Keys: keys[i*width:][:width], Score: piece.Predictions[i], Positive: truth == 1})
			if truth != truth { // its label never comes
				all[len(all)-1].Seen = correction.Never
			}
		}
	}
	var n int64
	for row, err := range p.records.Texts(ctx) {
		if err != nil || n == p.records.Rows() {
			return nil, cmp.Or(err, dataset.ErrChanged)
		}
		text := row[len(row)-1]
		if all[n].At = request.Time([]byte(text), p.source.DateOrder); all[n].At == 0 {
			where, err := p.records.LocateRow(ctx, n)
			const problem = "%s: column %q has %.40q, but --feedback-delay needs a date or a Unix time for every record"
			return nil, cmp.Or(err, fault.Input(fmt.Errorf(problem, where, p.source.Shown[len(row)-1], text)))
		}
		n++
	}
	return learner.Replay(ctx, all, *q.FeedbackDelay)
}

// correct makes the corrected scores those of a piece, and the frozen scores the ones to compare with.
func (a *asking) correct(c *piece) {
	for _, frozen := range c.Predictions {
		c.other = append(c.other, float64(frozen))
	}
	copy(c.Predictions, a.corrected[c.rows.Lo:])
}
