package trainer

import (
	"context"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/parallel"
)

// Every thread that scores has a network with buffers of its own, so their number is bounded. One that ranks a catalog has far
// larger buffers. Any further cores share the matrix products.
const scorersMax, rankersMax = 32, 8

// scoringThreads returns how many pieces the caller should score at once.
func scoringThreads() int { return min(gemm.Threads(), scorersMax) }

// inOrder is parallel.InOrder with a Scorer for each thread. The first is s, which keeps the others for the next time.
func inOrder[R any](ctx context.Context, s *Scorer, n, threads int, work func(ctx context.Context, own *Scorer, i int, result *R) error, stages ...func(i int, result *R) error) error {
	for len(s.twins) < threads {
		s.twins = append(s.twins, nil)
	}
	s.twins[0] = s
	return parallel.InOrder(ctx, n, threads, func(ctx context.Context, thread, i int, result *R) (err error) {
		if s.twins[thread] == nil {
			if s.twins[thread], err = s.twin(); err != nil {
				return err
			}
		}
		return work(ctx, s.twins[thread], i, result)
	}, stages...)
}

// twin returns another Scorer of the same model. They share the weights.
func (s *Scorer) twin() (*Scorer, error) {
	twin, err := NewScorer(s.t.cfg.Job, s.t.cfg.Weights, s.dense, s.packed)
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
	threads := scoringThreads()
	var ranker *ranker
	if s.t.head.Retrieval != nil && len(batches) > 0 {
		if err := s.prepareRanker(ctx, batches[0].Items); err != nil {
			return nil, err
		}
		threads, ranker = min(threads, rankersMax), s.t.ranker.twin()
	}
	err = inOrder(ctx, s, len(batches), threads, func(ctx context.Context, own *Scorer, i int, result *[]float32) error {
		if ranker != nil && (own.t.ranker == nil || own.t.ranker.Items != ranker.Items) {
			own.t.ranker = ranker.twin()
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
