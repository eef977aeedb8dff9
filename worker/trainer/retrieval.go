package trainer

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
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
func ItemVectors(items *dataset.Items, towers func(*dataset.Batch) ([]float32, error)) ([]float32, error) {
	return itemVectors(context.Background(), items, 1, func(_ context.Context, _ int, b *dataset.Batch) ([]float32, error) { return towers(b) })
}

// threadTowers runs the network of a thread on a batch. The result is valid until that thread's next call.
type threadTowers func(ctx context.Context, thread int, b *dataset.Batch) ([]float32, error)

// itemVectors is ItemVectors on several threads.
func itemVectors(ctx context.Context, items *dataset.Items, threads int, towers threadTowers) (all []float32, err error) {
	err = parallel.InOrder(ctx, len(items.Pieces), threads, func(ctx context.Context, thread, i int, vectors *[]float32) error {
		both, err := towers(ctx, thread, (*dataset.Batch)(items.Pieces[i]))
		if err != nil {
			return err
		}
		width := len(both) / items.Pieces[i].N / 2
		*vectors = (*vectors)[:0]
		for pair := range slices.Chunk(both, 2*width) {
			*vectors = append(*vectors, pair[width:]...)
		}
		return nil
	}, func(i int, vectors *[]float32) error {
		if all == nil {
			width := len(*vectors) / items.Pieces[i].N
			all = huge.Make[float32](len(items.Places) * width)[:0]
		}
		all = append(all, *vectors...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// rank is run for the ranks of a retrieval task. gather fills the input of a thread's model from a slot.
func (c *scan) rank(ctx context.Context, ranges []Range, gather func(own *Trainer, s *slot), take func(i int, p *scanned) error) error {
	if len(ranges) == 0 {
		return nil
	}
	c.threads = min(c.threads, rankersMax)
	if err := c.prepareRanker(ctx, ranges[0].Lo, gather); err != nil {
		return err
	}
	shared := c.t.ranker.twin()
	return c.run(ctx, ranges, func(own *Trainer, _ int, p *scanned) error {
		gather(own, p.slot)
		vectors, err := own.towers(p.slot)
		if err != nil {
			return err
		}
		p.numbers = append(p.numbers, own.rankerLike(shared).rank(vectors, p.asRead())...)
		return nil
	}, take)
}

// prepareRanker computes the vectors of the catalog, unless the Trainer has those of the version. A row of the split leads to it.
func (c *scan) prepareRanker(ctx context.Context, row int64, gather func(own *Trainer, s *slot)) (err error) {
	t := c.t
	if t.ranker != nil && t.ranker.version == c.version {
		return nil
	}
	var first slot
	if err := c.read(ctx, &first, Range{row, row + 1}); err != nil {
		return err
	}
	t.ranker, err = newRanker(ctx, t.cfg.Job, first.data.Items, c.threads, func(ctx context.Context, thread int, b *dataset.Batch) ([]float32, error) {
		own, err := c.scorer(thread)
		if err != nil {
			return nil, err
		}
		items := &slot{dense: c.dense, data: *b}
		if err := t.pullToScore(ctx, items, c.version, nil); err != nil {
			return nil, err
		}
		gather(own, items)
		return own.towers(items)
	})
	if err == nil {
		t.ranker.version = c.version
	}
	return err
}

// rankerLike returns a ranker with the catalog of another one, and with this Trainer's buffers.
func (t *Trainer) rankerLike(other *ranker) *ranker {
	own := other.twin()
	if was := t.ranker; was != nil {
		own.users, own.scores, own.ranks = was.users, was.scores, was.ranks
	}
	t.ranker = own
	return own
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
	gathered, err := s.load(ctx, r)
	if err != nil {
		return nil, err
	}
	if !gathered {
		s.t.gather(&s.s, false)
	}
	return s.t.towers(&s.s)
}

// towers implements threadTowers.
func (t Team) towers(ctx context.Context, thread int, b *dataset.Batch) ([]float32, error) {
	own, err := t.Of(thread)
	if err != nil {
		return nil, err
	}
	return own.Towers(ctx, &dataset.Records{Batch: *b})
}

// ItemVectors returns those of a catalog.
func (s *Scorer) ItemVectors(ctx context.Context, items *dataset.Items) ([]float32, error) {
	team := s.Team()
	return itemVectors(ctx, items, team.Threads(), team.towers)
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
		team := s.Team()
		s.t.ranker, err = newRanker(ctx, s.t.cfg.Job, items, team.Threads(), team.towers)
	}
	return err
}
