package network

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Every thread that scores has its own Network, so both their number and their estimated memory are bounded. Any further cores
// share the matrix products.
const scorersMax, scorersBytes = 32, 384 << 20

// RankersMax bounds the threads that rank a catalog, whose buffers are far larger.
const RankersMax = 8

// scoredValueBytes is about what a value of a record takes while it is scored: in the batch, in the index, and its share of the rows.
const scoredValueBytes = 80

// scorersThatFit returns how many threads may score if each takes so many bytes.
func scorersThatFit(bytes int) int { return min(max(scorersBytes/max(bytes, 1), 1), scorersMax) }

// ScoringThreads returns how many Networks fit into the memory for scoring, if each pulls and scores the given number of records at a time.
func (net *Network) ScoringThreads(rows int) int { return scorersThatFit(net.scoringBytes(rows, true)) }

// scoringBytes estimates the memory of a thread that scores so many rows. It pulls them, unless it has a cache of rows.
func (net *Network) scoringBytes(rows int, pulls bool) int {
	samples := rows
	if pulls && net.scoresInSpans() {
		samples = min(rows, net.spanSamples())
	}
	numbers := 2 * model.Activations(net.model) // the blocks have buffers beside their results
	for _, width := range net.cfg.Job.Spec.Model.Hidden {
		numbers += width
	}
	return 4*samples*numbers + scoredValueBytes*rows*net.cfg.Job.Spec.Data.TypicalValues()
}

// Team has a Scorer of one model for each thread of an Ordered map.
type Team struct{ scorers []*Scorer }

// Team returns a Scorer for each thread that the caller should use. The first is s, which keeps the others for the next time.
func (s *Scorer) Team() Team {
	if s.team == nil {
		bytes := s.net.scoringBytes(PieceRows, s.rows == nil)
		for _, other := range s.others { // each thread has all members of an ensemble
			bytes += other.net.scoringBytes(PieceRows, other.rows == nil)
		}
		s.team = make([]*Scorer, scorersThatFit(bytes))
		s.team[0] = s
	}
	return Team{s.team[:min(len(s.team), parallel.Threads())]}
}

// Threads returns their number.
func (t Team) Threads() int { return len(t.scorers) }

// Of returns the Scorer of a thread, which only that thread may ask for.
func (t Team) Of(thread int) (_ *Scorer, err error) {
	if t.scorers[thread] == nil {
		t.scorers[thread], err = t.scorers[0].twin()
	}
	return t.scorers[thread], err
}

// twin returns a Scorer of the same model for another goroutine. They share the weights. It may be called while s is in use.
func (s *Scorer) twin() (*Scorer, error) {
	twin, err := NewScorer(s.net.cfg.Job, s.weights, s.dense, s.packed)
	if err != nil {
		return nil, err
	}
	if s.decode != nil {
		twin.CacheRows(s.decode)
	}
	for _, other := range s.others {
		member, err := other.twin()
		if err != nil {
			return nil, err
		}
		twin.Join(member)
	}
	return twin, nil
}

// MeasuredAll returns Measured of some batches, one after the other. They are scored side by side.
func (s *Scorer) MeasuredAll(ctx context.Context, batches []*dataset.Batch) (all []float32, err error) {
	// While other maps have all threads, it asks again after each batch, because they may end at any moment.
	for ; len(batches) > 0 && s.Team().Threads() == 1; batches = batches[1:] {
		some, err := s.Measured(ctx, batches[0])
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	team := s.Team()
	threads := team.Threads()
	var ranker *Ranker
	if s.net.Head.Retrieval != nil && len(batches) > 0 {
		if err := s.prepareRanker(ctx, batches[0].Items); err != nil {
			return nil, err
		}
		threads, ranker = min(threads, RankersMax), s.net.ranker.twin()
	}
	err = parallel.InOrder(ctx, len(batches), threads, func(ctx context.Context, thread, i int, result *[]float32) error {
		own, err := team.Of(thread)
		if err != nil {
			return err
		}
		if ranker != nil {
			own.net.rankerLike(ranker)
		}
		some, err := own.Measured(ctx, batches[i])
		*result = append((*result)[:0], some...)
		return err
	}, func(_ int, result *[]float32) error {
		all = append(all, *result...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// Scan scores rows [lo, hi) of a split side by side, and calls f with each piece in the order of the files. first is the
// number of the piece's first row. f must not keep its arguments.
func (s *Scorer) Scan(ctx context.Context, data *dataset.Split, lo, hi int64, f func(first int64, predictions []float32, b *dataset.Batch) error) error {
	scanner, err := s.twin() // f may use s meanwhile
	if err != nil {
		return err
	}
	ranges, team := slices.Collect(Pieces(PieceRows, lo, hi)), scanner.Team()
	return parallel.InOrder(ctx, len(ranges), team.Threads(), func(ctx context.Context, thread, i int, p *Scored) error {
		own, err := team.Of(thread)
		if err != nil {
			return err
		}
		return own.ScoreRows(ctx, data, ranges[i], p)
	}, func(i int, p *Scored) error { return f(ranges[i].Lo, p.Predictions, &p.Batch) })
}
