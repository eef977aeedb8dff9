package trainer

import (
	"context"
	"fmt"
	"iter"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// evalRows is how many samples are scored at once. A sample's score does not
// depend on it.
const evalRows = 2048

// pullsAhead is how many pieces are read and pulled while one is scored.
const pullsAhead = 2

// Evaluate scores rows [lo, hi) of a split, in the order of the files, with
// the model as it was at the version. The training split is scored as it is, with the share
// of the negatives that it has.
func (t *Trainer) Evaluate(ctx context.Context, split string, version uint64, lo, hi int64) (*eval.Accumulator, error) {
	if split == job.SplitLearned {
		return t.evaluateLearned(ctx, version, lo, hi)
	}
	acc := &eval.Accumulator{}
	if t.head.Retrieval != nil {
		if split == "train" { // in time order, where ranking for every record would take far longer than training
			hi = lo + min(hi-lo, t.cfg.Data.Rankable(1<<26))
		}
		return acc, t.evaluateRanks(ctx, acc, split, version, pieces(lo, hi), func(s *slot) { t.gather(s, false) })
	}
	head := t.head
	if c := t.cfg.Job.Spec.Calibration; split == "train" {
		head = head.ForLabel(c.Slope, c.Offset, 1)
	}
	var cache *runCache
	if split == "valid" {
		if err := t.askAdmitted(ctx, version); err != nil {
			return nil, err
		}
		cache = t.recordCache(version)
	}
	err := t.predict(ctx, split, version, lo, hi, head, cache, func(_ int64, probabilities []float32, b *dataset.Batch) error {
		t.head.MeasureWeighted(acc, probabilities, b.Truth(0, b.N), b.Samples, b.Groups)
		return nil
	})
	return acc, err
}

// evaluateLearned scores the positions [lo, hi) of the first epoch. As in training, the statistics of a record leave out its own
// fold, or its label would raise the mean prediction.
func (t *Trainer) evaluateLearned(ctx context.Context, version uint64, lo, hi int64) (*eval.Accumulator, error) {
	data, _ := t.cfg.Data.Split(job.SplitLearned)
	order := data.Order(t.cfg.Job)
	seed := t.cfg.Job.Spec.Train.Seed
	c := t.cfg.Job.Spec.Calibration
	head := t.head.ForLabel(c.Slope, c.Offset, 1)
	s := &slot{dense: &denseSet{values: t.takeDense()}}
	defer t.giveDense(s.dense.values)
	acc := &eval.Accumulator{}
	tensors := s.dense.values
	for from, to := range pieces(lo, hi) {
		if err := order.ReadEpoch(ctx, &s.data, seed, 1, from, to); err != nil {
			return nil, fmt.Errorf("read the training records again: %w", err)
		}
		s.statistics.folds = order.Folds(s.statistics.folds[:0], &s.data, seed, 1, from, to)
		if err := t.pullToScore(ctx, s, version, tensors); err != nil {
			return nil, err
		}
		tensors = nil // once is enough
		t.gather(s, false)
		t.head.MeasureWeighted(acc, t.score(s, head), s.data.Truth(0, s.data.N), s.data.Samples, s.data.Groups)
	}
	return acc, nil
}

// Predict calls f with the probabilities and the samples of rows [lo, hi) of a
// split, part by part in the order of the files; first is the number of the first row
// of the part. f must not keep its arguments. With tasks, it gets the predictions of the job's Head.
func (t *Trainer) Predict(ctx context.Context, split string, version uint64, lo, hi int64, f func(first int64, probabilities []float32, b *dataset.Batch) error) error {
	return t.predict(ctx, split, version, lo, hi, t.head, nil, f)
}

// SetData gives a Trainer that only scores other data. It keeps its buffers.
func (t *Trainer) SetData(data *dataset.Set) { t.cfg.Data, t.ranker = data, nil }

// predict is Predict with a given Head. With a cache, the samples that f gets may have no keys.
func (t *Trainer) predict(ctx context.Context, split string, version uint64, lo, hi int64, head *model.Head, cache *runCache, f func(first int64, probabilities []float32, b *dataset.Batch) error) error {
	inPieces := cache != nil && t.separate != nil
	rows := int64(evalRows)
	if inPieces { // frequent rows are then pulled less often
		rows = max(evalRows, min(4*evalRows, int64(t.cfg.Job.Spec.Train.BatchSize)))
	}
	return t.scanCached(ctx, split, version, piecesOf(rows, lo, hi), cache, func(s *slot, first int64) error {
		if inPieces {
			t.scorePieces(s, head)
		} else {
			t.gather(s, false)
			t.score(s, head)
		}
		for i, p := range t.probs {
			if p-p != 0 {
				return fmt.Errorf("the score of %s is not a number at version %d: check the numeric fields for extreme values", t.locate(ctx, split, first+int64(i/t.head.Width)), version)
			}
		}
		return f(first, t.probs, s.asRead())
	})
}

// locate names a row of a split, and its record where that is known.
func (t *Trainer) locate(ctx context.Context, split string, row int64) string {
	if data, ok := t.cfg.Data.Split(split); ok {
		where, err := data.LocateRow(ctx, row)
		if err == nil {
			return where
		}
		return fmt.Sprintf("row %d of the %s split (%v)", row, split, err)
	}
	return fmt.Sprintf("row %d of the %s split", row, split)
}

func (t *Trainer) negativeRate() float32 { return float32(t.cfg.Job.Spec.Data.NegativeRate) }

// score returns the predictions for the model's input, valid until the next call.
func (t *Trainer) score(s *slot, head *model.Head) []float32 {
	t.probs = head.Predict(t.probs, t.forward(s, false))
	return t.probs
}

// pieces cuts [lo, hi) into ranges of at most evalRows.
func pieces(lo, hi int64) iter.Seq2[int64, int64] { return piecesOf(evalRows, lo, hi) }

func piecesOf(rows, lo, hi int64) iter.Seq2[int64, int64] {
	return func(yield func(lo, hi int64) bool) {
		for ; lo < hi; lo += rows {
			if !yield(lo, min(lo+rows, hi)) {
				return
			}
		}
	}
}

// scan reads ranges of the rows of a split, pulls what the model needs at the
// version, and calls f with the number of the first row of each.
func (t *Trainer) scan(ctx context.Context, split string, version uint64, ranges iter.Seq2[int64, int64], f func(s *slot, first int64) error) error {
	return t.scanCached(ctx, split, version, ranges, nil, f)
}

// scanCached is scan with a cache of records, which may be nil.
func (t *Trainer) scanCached(ctx context.Context, split string, version uint64, ranges iter.Seq2[int64, int64], cache *runCache, f func(s *slot, first int64) error) error {
	data, ok := t.cfg.Data.Split(split)
	if !ok {
		return fmt.Errorf("the data have no %s split", split)
	}
	dense := &denseSet{values: t.takeDense()}
	defer t.giveDense(dense.values)
	type piece struct {
		*slot
		first  int64
		pulled chan error
	}
	var waiting []piece
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		for _, p := range waiting {
			<-p.pulled
			t.scanned.give(p.slot)
		}
	}()
	scoreUntil := func(left int) (err error) {
		for ; len(waiting) > left && err == nil; waiting = waiting[1:] {
			p := waiting[0]
			if err = <-p.pulled; err == nil {
				err = f(p.slot, p.first)
			}
			t.scanned.give(p.slot)
		}
		return err
	}
	tensors := dense.values
	for lo, end := range ranges {
		p := piece{t.scanned.take(func() *slot { return new(slot) }), lo, make(chan error, 1)}
		p.dense, waiting = dense, append(waiting, p)
		go func(tensors [][]float32) {
			t.cacheRows(p.slot, cache, data, version, lo, end)
			if !t.recall(p.slot) {
				if err := data.Read(ctx, &p.data, lo, end); err != nil {
					p.pulled <- fmt.Errorf("read rows %d to %d of the %s split: %w", lo, end, split, err)
					return
				}
			}
			p.pulled <- t.pullToScore(ctx, p.slot, version, tensors)
		}(tensors)
		tensors = nil // once is enough
		if err := scoreUntil(pullsAhead); err != nil {
			return err
		}
	}
	return scoreUntil(0)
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

// scorePieces is gather and score for a separate model, with a piece for each thread at a time.
func (t *Trainer) scorePieces(s *slot, head *model.Head) {
	t.lines.load(s)
	t.logits = t.logits[:0]
	size := min(evalRows, t.separate.PieceSamples()*gemm.Threads())
	for lo := 0; lo < s.data.N; lo += size {
		n := min(size, s.data.N-lo)
		t.input = t.plan.Room(t.input, embedding.Samples{N: n})
		span{t.lines, t.input, lo, n}.gather(t.lines.parts(n * s.data.Fields))
		in := model.Input{N: n, Columns: t.input, Dense: s.data.DenseOf(lo, lo+n)}
		t.logits = append(t.logits, t.net.Forward(s.dense.values, in)...)
	}
	t.probs = head.Predict(t.probs, t.logits)
}
