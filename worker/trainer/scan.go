package trainer

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
)

// pullersMin is the least number of threads of a scan, memory permitting. With fewer, a single core would be idle during every pull.
const pullersMin = 3

// scan goes over records with the model as it was at a version. Its threads each read, pull and score whole pieces.
type scan struct {
	t       *Trainer
	split   string
	data    *dataset.Split
	version uint64
	cache   *network.RecordCache // may be nil
	dense   [][]float32
	threads int
}

// openScan pulls the dense tensors.
func (t *Trainer) openScan(ctx context.Context, split string, version uint64) (*scan, error) {
	data, ok := t.cfg.Data.Split(split)
	if !ok {
		return nil, fmt.Errorf("the data have no %s split", split)
	}
	c := &scan{t: t, split: split, data: data, version: version, dense: t.takeDense()}
	c.threads = min(max(pullersMin, parallel.Threads()), t.net.ScoringThreads(network.PieceRows))
	if err := t.cfg.Client.Pull(ctx, version, nil, c.dense); err != nil {
		c.close()
		return nil, err
	}
	t.reserveNetworks(c.threads)
	return c, nil
}

func (c *scan) close() { c.t.spare.Give(c.dense) }

// scanned is a piece of a scan, with the numbers that were computed for it.
type scanned struct {
	*network.Slot
	numbers []float32
}

// run calls score for some ranges side by side, each with the network of its thread. It appends to the piece's numbers, which
// take then gets in the order of the ranges.
func (c *scan) run(ctx context.Context, ranges []network.Range, score func(own *network.Network, i int, p *scanned) error, take func(i int, p *scanned) error) error {
	t := c.t
	return parallel.InOrder(ctx, len(ranges), c.threads, func(ctx context.Context, thread, i int, p *scanned) error {
		p.Slot, p.numbers = t.scanned.Take(func() *network.Slot { return new(network.Slot) }), p.numbers[:0]
		p.Dense = c.dense
		if err := c.read(ctx, p.Slot, ranges[i]); err != nil {
			return err
		}
		if err := t.pullToScore(ctx, p.Slot, c.version, nil); err != nil {
			return err
		}
		own, err := t.network(thread)
		if err != nil {
			return err
		}
		return score(own, i, p)
	}, func(i int, p *scanned) error {
		defer t.scanned.Give(p.Slot)
		return take(i, p)
	})
}

// read gets the samples of a range, from the cache if that has them.
func (c *scan) read(ctx context.Context, s *network.Slot, r network.Range) error {
	t := c.t
	s.Folds = s.Folds[:0]
	if c.split == job.SplitLearned {
		return c.readLearned(ctx, s, r)
	}
	t.cacheRows(s, c.cache, c.data, c.version, r.Lo, r.Hi)
	if t.net.LoadCached(s) {
		return nil
	}
	if err := c.data.Read(ctx, &s.Data, r.Lo, r.Hi); err != nil {
		return fmt.Errorf("read rows %d to %d of the %s split: %w", r.Lo, r.Hi, c.split, err)
	}
	return nil
}

// readLearned reads positions of the first epoch. As in training, the statistics of a record leave out its own fold, or its label
// would raise the mean prediction.
func (c *scan) readLearned(ctx context.Context, s *network.Slot, r network.Range) error {
	j := c.t.cfg.Job
	order, seed := c.data.Order(j), j.Spec.Train.Seed
	s.Records = network.CachedRecords{}
	if err := order.ReadEpoch(ctx, &s.Data, seed, 1, r.Lo, r.Hi); err != nil {
		return fmt.Errorf("read the training records again: %w", err)
	}
	s.Folds = order.Folds(s.Folds, &s.Data, seed, 1, r.Lo, r.Hi)
	return nil
}

// pullToScore reads the rows of a slot's samples, and the dense tensors unless dense is nil.
func (t *Trainer) pullToScore(ctx context.Context, s *network.Slot, version uint64, dense [][]float32) error {
	t.net.Find(s)
	rows := s.Request()
	for i := range rows {
		rows[i].Scoring = true
	}
	if err := t.cfg.Client.Pull(ctx, version, rows, dense); err != nil {
		return err
	}
	t.net.PrepareScoring(s)
	t.net.Keep(s)
	return nil
}
