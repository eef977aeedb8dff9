package trainer

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// InBatch is the loss of a retrieval task on batches. It is for one goroutine.
type InBatch struct {
	loss model.InBatch
	ids  []uint64
}

// Loss is that of model.InBatch, for the vectors that the network has computed from a batch.
func (l *InBatch) Loss(d *job.Data, dVectors, vectors []float32, b *dataset.Batch, scale float32) float64 {
	task, id := d.Retrieval(), d.ItemID()
	l.ids = grow(l.ids, b.N)
	for i := range l.ids {
		l.ids[i] = uint64(b.Values(i, id)[0])
	}
	share := b.Items.Share
	if task.Uncorrected || b.Items.Counted == 0 {
		share = nil
	}
	return l.loss.Loss(dVectors, vectors, l.ids, b.Samples, share, task.Temperature, scale)
}

// ItemVectors returns those of a catalog. towers runs the network on a piece of it.
func ItemVectors(items *dataset.Items, towers func(*dataset.Batch) ([]float32, error)) (all []float32, err error) {
	for _, piece := range items.Pieces {
		both, err := towers((*dataset.Batch)(piece))
		if err != nil {
			return nil, err
		}
		width := len(both) / piece.N / 2
		if all == nil {
			all = huge.Make[float32](len(items.Places) * width)[:0]
		}
		for pair := range slices.Chunk(both, 2*width) {
			all = append(all, pair[width:]...)
		}
	}
	return all, nil
}

// evaluateRanks is Evaluate for a retrieval task. gather fills the model's input from a slot.
func (t *Trainer) evaluateRanks(ctx context.Context, acc *eval.Accumulator, split string, version uint64, ranges iter.Seq2[int64, int64], gather func(*slot)) error {
	return t.scan(ctx, split, version, ranges, func(s *slot, _ int64) (err error) {
		if t.ranker == nil || t.ranker.version != version {
			t.ranker, err = newRanker(t.cfg.Job, s.data.Items, func(b *dataset.Batch) ([]float32, error) {
				items := &slot{dense: s.dense, data: *b}
				if err := t.pullToScore(ctx, items, version, nil); err != nil {
					return nil, err
				}
				gather(items)
				return t.towers(items)
			})
			if err != nil {
				return err
			}
			t.ranker.version = version
		}
		gather(s)
		vectors, err := t.towers(s)
		if err == nil {
			t.head.MeasureWeighted(acc, t.ranker.rank(vectors, s.asRead()), s.data.Truth(0, s.data.N), s.data.Samples, nil)
		}
		return err
	})
}

// TowersAt returns what runs the network of a retrieval task on batches, with the weights of a version.
func (t *Trainer) TowersAt(ctx context.Context, version uint64) func(*dataset.Batch) ([]float32, error) {
	dense := &denseSet{values: t.newDense()}
	return func(b *dataset.Batch) ([]float32, error) {
		s := &slot{dense: dense, data: *b}
		if err := t.pullToScore(ctx, s, version, dense.values); err != nil {
			return nil, err
		}
		t.gather(s, false)
		return t.towers(s)
	}
}

// towers runs the network of a retrieval task on what has been gathered.
func (t *Trainer) towers(s *slot) ([]float32, error) {
	vectors := t.forward(s, false)
	if x, bad := unusable(vectors); bad {
		return nil, fmt.Errorf("the vector of a user or an item has the value %v: check the numeric fields for extreme values", x)
	}
	return vectors, nil
}

// Towers returns the user's vector and the item's for each sample of a retrieval task, valid until the next call.
func (s *Scorer) Towers(ctx context.Context, r *dataset.Records) ([]float32, error) {
	if err := s.gather(ctx, r); err != nil {
		return nil, err
	}
	return s.t.towers(&s.s)
}

func (s *Scorer) onBatches(ctx context.Context) func(*dataset.Batch) ([]float32, error) {
	return func(b *dataset.Batch) ([]float32, error) { return s.Towers(ctx, &dataset.Records{Batch: *b}) }
}

// ItemVectors returns those of a catalog.
func (s *Scorer) ItemVectors(ctx context.Context, items *dataset.Items) ([]float32, error) {
	return ItemVectors(items, s.onBatches(ctx))
}

// Measured returns what model.Head.Measure takes: the predictions, or for a retrieval task the ranks.
func (s *Scorer) Measured(ctx context.Context, b *dataset.Batch) ([]float32, error) {
	r := &dataset.Records{Batch: *b}
	if s.t.head.Retrieval == nil {
		return s.Score(ctx, r)
	}
	if err := s.prepareRanker(ctx, b.Items); err != nil {
		return nil, err
	}
	vectors, err := s.Towers(ctx, r)
	if err != nil {
		return nil, err
	}
	return s.t.ranker.rank(vectors, b), nil
}

// prepareRanker computes the vectors of a catalog, unless it is that of the last call.
func (s *Scorer) prepareRanker(ctx context.Context, items *dataset.Items) (err error) {
	if s.t.ranker == nil || s.t.ranker.Items != items {
		s.t.ranker, err = newRanker(s.t.cfg.Job, items, s.onBatches(ctx))
	}
	return err
}
