package trainer

import (
	"context"
	"fmt"
	"iter"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// evalRows is how many samples are scored at once. A sample's score does not
// depend on it.
const evalRows = 2048

// pullersMin is the least number of threads of a scan, memory permitting. With fewer, a single core would be idle during every pull.
const pullersMin = 3

// Range is the rows [Lo, Hi) of a split.
type Range struct{ Lo, Hi int64 }

// pieces cuts [lo, hi) into ranges of at most evalRows.
func pieces(lo, hi int64) iter.Seq[Range] { return piecesOf(evalRows, lo, hi) }

func piecesOf(rows, lo, hi int64) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		for at := lo; at < hi; at += rows {
			if !yield(Range{at, min(at+rows, hi)}) {
				return
			}
		}
	}
}

// scan goes over records with the model as it was at a version. Its threads each read, pull and score whole pieces.
type scan struct {
	t       *Trainer
	split   string
	data    *dataset.Split
	version uint64
	cache   *runCache // may be nil
	dense   *denseSet
	threads int
}

// openScan pulls the dense tensors.
func (t *Trainer) openScan(ctx context.Context, split string, version uint64) (*scan, error) {
	data, ok := t.cfg.Data.Split(split)
	if !ok {
		return nil, fmt.Errorf("the data have no %s split", split)
	}
	c := &scan{t: t, split: split, data: data, version: version, dense: &denseSet{values: t.takeDense()}}
	c.threads = min(max(pullersMin, parallel.Threads()), scorersThatFit(t.scoringBytes(evalRows, true)))
	if err := t.cfg.Weights.Pull(ctx, version, nil, c.dense.values); err != nil {
		c.close()
		return nil, err
	}
	for len(t.scorers) < c.threads {
		t.scorers = append(t.scorers, nil)
	}
	t.scorers[0] = t
	return c, nil
}

func (c *scan) close() { c.t.giveDense(c.dense.values) }

// scorer returns the Trainer of a thread. A model has buffers of its own, so every thread needs one.
func (c *scan) scorer(thread int) (_ *Trainer, err error) {
	t := c.t
	if t.scorers[thread] == nil {
		t.scorers[thread], err = build(t.cfg, t.train)
	}
	return t.scorers[thread], err
}

// scanned is a piece of a scan, with the numbers that were computed for it.
type scanned struct {
	*slot
	numbers []float32
}

// run calls score for some ranges side by side, each with the Trainer of its thread. It appends to the piece's numbers, which
// take then gets in the order of the ranges.
func (c *scan) run(ctx context.Context, ranges []Range, score func(own *Trainer, i int, p *scanned) error, take func(i int, p *scanned) error) error {
	t := c.t
	return parallel.InOrder(ctx, len(ranges), c.threads, func(ctx context.Context, thread, i int, p *scanned) error {
		p.slot, p.numbers = t.scanned.take(func() *slot { return new(slot) }), p.numbers[:0]
		p.dense = c.dense
		if err := c.read(ctx, p.slot, ranges[i]); err != nil {
			return err
		}
		if err := t.pullToScore(ctx, p.slot, c.version, nil); err != nil {
			return err
		}
		own, err := c.scorer(thread)
		if err != nil {
			return err
		}
		return score(own, i, p)
	}, func(i int, p *scanned) error {
		defer t.scanned.give(p.slot)
		return take(i, p)
	})
}

// read gets the samples of a range, from the cache if that has them.
func (c *scan) read(ctx context.Context, s *slot, r Range) error {
	t := c.t
	s.statistics.folds = s.statistics.folds[:0]
	if c.split == job.SplitLearned {
		return c.readLearned(ctx, s, r)
	}
	t.cacheRows(s, c.cache, c.data, c.version, r.Lo, r.Hi)
	if t.recall(s) {
		return nil
	}
	if err := c.data.Read(ctx, &s.data, r.Lo, r.Hi); err != nil {
		return fmt.Errorf("read rows %d to %d of the %s split: %w", r.Lo, r.Hi, c.split, err)
	}
	return nil
}

// readLearned reads positions of the first epoch. As in training, the statistics of a record leave out its own fold, or its label
// would raise the mean prediction.
func (c *scan) readLearned(ctx context.Context, s *slot, r Range) error {
	j := c.t.cfg.Job
	order, seed := c.data.Order(j), j.Spec.Train.Seed
	s.records = cachedRecords{}
	if err := order.ReadEpoch(ctx, &s.data, seed, 1, r.Lo, r.Hi); err != nil {
		return fmt.Errorf("read the training records again: %w", err)
	}
	s.statistics.folds = order.Folds(s.statistics.folds, &s.data, seed, 1, r.Lo, r.Hi)
	return nil
}

// pullToScore reads the rows of a slot's samples, and the dense tensors unless dense is nil.
func (t *Trainer) pullToScore(ctx context.Context, s *slot, version uint64, dense [][]float32) error {
	t.find(s)
	rows := s.request()
	for i := range rows {
		rows[i].Scoring = true
	}
	if err := t.cfg.Weights.Pull(ctx, version, rows, dense); err != nil {
		return err
	}
	t.readCommon(s)
	t.round(s)
	t.weigh(s)
	t.keep(s)
	return nil
}
