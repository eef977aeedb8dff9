package network

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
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
	l.ids = Grow(l.ids, b.N)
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
		both, err := towers(ctx, thread, items.Pieces[i])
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

// Rank returns the ranks of the items of a gathered slot in a catalog, valid until the next call. All threads may share the Ranker.
func (net *Network) Rank(s *Slot, catalog *Ranker) ([]float32, error) {
	vectors, err := net.Towers(s)
	if err != nil {
		return nil, err
	}
	return net.rankerLike(catalog).rank(vectors, s.asRead()), nil
}

// rankerLike returns a Ranker with the catalog of another one, and with this Network's buffers.
func (net *Network) rankerLike(other *Ranker) *Ranker {
	own := other.twin()
	if was := net.ranker; was != nil {
		own.users, own.scores, own.ranks = was.users, was.scores, was.ranks
	}
	net.ranker = own
	return own
}

// Towers returns the user's vector and the item's for each sample of a gathered slot, valid until the next call.
func (net *Network) Towers(s *Slot) ([]float32, error) {
	vectors := net.forward(s, false)
	if x, bad := unusable(vectors); bad {
		return nil, fmt.Errorf("the vector of a user or an item has the value %v: check the numeric fields for extreme values", x)
	}
	return vectors, nil
}

// Towers returns the user's vector and the item's for each sample of a retrieval task, valid until the next call.
func (s *Scorer) Towers(ctx context.Context, r *request.Records) ([]float32, error) {
	gathered, err := s.load(ctx, r)
	if err != nil {
		return nil, err
	}
	if !gathered {
		s.net.gather(&s.slot, false)
	}
	return s.net.Towers(&s.slot)
}

// towers implements threadTowers.
func (t Team) towers(ctx context.Context, thread int, b *dataset.Batch) ([]float32, error) {
	own, err := t.Of(thread)
	if err != nil {
		return nil, err
	}
	return own.Towers(ctx, &request.Records{Batch: *b})
}

// Measured returns what model.Head.Measure takes: the predictions, or for a retrieval task the ranks.
func (s *Scorer) Measured(ctx context.Context, b *dataset.Batch) ([]float32, error) {
	r := &request.Records{Batch: *b}
	if s.net.Head.Retrieval == nil {
		return s.Score(ctx, r)
	}
	if err := s.prepareRanker(ctx, b.Items); err != nil {
		return nil, err
	}
	vectors, err := s.Towers(ctx, r)
	if err != nil {
		return nil, err
	}
	return s.net.ranker.rank(vectors, b), nil
}

// prepareRanker computes the vectors of a catalog, unless it is that of the last call.
func (s *Scorer) prepareRanker(ctx context.Context, items *dataset.Items) (err error) {
	if s.net.ranker == nil || s.net.ranker.Items != items {
		team := s.Team()
		s.net.ranker, err = NewRanker(ctx, s.net.cfg.Job, items, team.Threads(), team.towers)
	}
	return err
}
