package trainer

import (
	"context"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
)

// rank is run for the ranks of a retrieval task. gather fills the input of a thread's network from a slot.
func (c *scan) rank(ctx context.Context, ranges []network.Range, gather func(own *network.Network, s *network.Slot), take func(i int, p *scanned) error) error {
	if len(ranges) == 0 {
		return nil
	}
	c.threads = min(c.threads, network.RankersMax)
	if err := c.prepareRanker(ctx, ranges[0].Lo, gather); err != nil {
		return err
	}
	return c.run(ctx, ranges, func(own *network.Network, _ int, p *scanned) error {
		gather(own, p.Slot)
		ranks, err := own.Rank(p.Slot, c.t.ranker)
		p.numbers = append(p.numbers, ranks...)
		return err
	}, take)
}

// prepareRanker computes the vectors of the catalog, unless the Trainer has them for this version. A row of the split leads to the catalog.
func (c *scan) prepareRanker(ctx context.Context, row int64, gather func(own *network.Network, s *network.Slot)) (err error) {
	t := c.t
	if t.ranker != nil && t.rankerVersion == c.version {
		return nil
	}
	var first network.Slot
	if err := c.read(ctx, &first, network.Range{Lo: row, Hi: row + 1}); err != nil {
		return err
	}
	t.rankerVersion = c.version
	t.ranker, err = network.NewRanker(ctx, t.cfg.Job, first.Data.Items, c.threads, func(ctx context.Context, thread int, b *dataset.Batch) ([]float32, error) {
		own, err := t.network(thread)
		if err != nil {
			return nil, err
		}
		items := &network.Slot{Dense: c.dense, Data: *b}
		if err := t.pullToScore(ctx, items, c.version, nil); err != nil {
			return nil, err
		}
		gather(own, items)
		return own.Towers(items)
	})
	return err
}

// TowersAt returns what runs the network of a retrieval task on batches, with the weights of a version.
func (t *Trainer) TowersAt(ctx context.Context, version uint64) func(*dataset.Batch) ([]float32, error) {
	dense := t.net.NewDense()
	return func(b *dataset.Batch) ([]float32, error) {
		s := &network.Slot{Dense: dense, Data: *b}
		if err := t.pullToScore(ctx, s, version, dense); err != nil {
			return nil, err
		}
		t.net.Gather(s)
		return t.net.Towers(s)
	}
}
