package trainer

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Evaluate scores rows [lo, hi) of a split, in the order of the files, with
// the model as it was at the version. The training split is scored as it is, with the share
// of the negatives that it has.
func (t *Trainer) Evaluate(ctx context.Context, split string, version uint64, lo, hi int64) (*eval.Accumulator, error) {
	all := &eval.Accumulator{}
	err := t.EvaluateBlocks(ctx, split, version, []Range{{lo, hi}}, func(_ int, acc *eval.Accumulator) error {
		all = acc
		return nil
	})
	return all, err
}

// EvaluateBlocks is Evaluate for several blocks of rows side by side. It delivers them in their order, each as soon as it is done.
func (t *Trainer) EvaluateBlocks(ctx context.Context, split string, version uint64, blocks []Range, deliver func(block int, acc *eval.Accumulator) error) error {
	c, err := t.openScan(ctx, split, version)
	if err != nil {
		return err
	}
	defer c.close()
	ranks := t.head.Retrieval != nil && split != job.SplitLearned
	if split == "valid" && !ranks {
		if err := t.askAdmitted(ctx, version); err != nil {
			return err
		}
		c.cache = t.recordCache(version)
		c.threads = min(c.threads, scorersThatFit(t.scoringBytes(int(c.pieceRows()), true)))
	}
	var ranges []Range
	ends := make([]int, len(blocks)) // of their ranges
	for b, block := range blocks {
		if ranks && split == "train" { // in time order, where ranking for every record would take far longer than training
			block.Hi = block.Lo + min(block.Hi-block.Lo, t.cfg.Data.Rankable(1<<26))
		}
		ranges = slices.AppendSeq(ranges, piecesOf(c.pieceRows(), block.Lo, block.Hi))
		ends[b] = len(ranges)
	}
	acc, delivered := &eval.Accumulator{}, 0
	deliverUpTo := func(measured int) error {
		for ; delivered < len(blocks) && ends[delivered] == measured; delivered++ {
			if err := deliver(delivered, acc); err != nil {
				return err
			}
			acc = &eval.Accumulator{}
		}
		return nil
	}
	if err := deliverUpTo(0); err != nil {
		return err
	}
	take := func(i int, p *scanned) error {
		t.measureInto(acc, p.numbers, &p.data)
		return deliverUpTo(i + 1)
	}
	if ranks {
		return c.rank(ctx, ranges, func(own *Trainer, s *slot) { own.gather(s, false) }, take)
	}
	head := t.head
	if k := t.cfg.Job.Spec.Calibration; split == "train" || split == job.SplitLearned {
		head = head.ForLabel(k.Slope, k.Offset, 1)
	}
	return c.predict(ctx, ranges, head, take)
}

// measureInto adds the predictions for a batch, or its ranks, to an evaluation.
func (t *Trainer) measureInto(acc *eval.Accumulator, predictions []float32, b *dataset.Batch) {
	groups := b.Groups
	if t.head.Retrieval != nil {
		groups = nil
	}
	t.head.MeasureWeighted(acc, predictions, b.Truth(0, b.N), b.Samples, groups)
}

// pieceRows returns how many rows are pulled at a time. With more, frequent rows are pulled less often.
func (c *scan) pieceRows() int64 {
	if c.cache == nil || c.t.separate == nil {
		return evalRows
	}
	return max(evalRows, min(4*evalRows, int64(c.t.cfg.Job.Spec.Train.BatchSize)))
}

// Predict calls f with the probabilities and the samples of rows [lo, hi) of a
// split, part by part in the order of the files; first is the number of the first row
// of the part. f must not keep its arguments. With tasks, it gets the predictions of the job's Head.
func (t *Trainer) Predict(ctx context.Context, split string, version uint64, lo, hi int64, f func(first int64, probabilities []float32, b *dataset.Batch) error) error {
	c, err := t.openScan(ctx, split, version)
	if err != nil {
		return err
	}
	defer c.close()
	ranges := slices.Collect(pieces(lo, hi))
	return c.predict(ctx, ranges, t.head, func(i int, p *scanned) error { return f(ranges[i].Lo, p.numbers, p.asRead()) })
}

// SetData gives a Trainer that only scores other data. It keeps its buffers.
func (t *Trainer) SetData(data *dataset.Set) { t.cfg.Data, t.ranker = data, nil }

// predict is run for the predictions of a Head. With a cache, the samples that take gets may have no keys.
func (c *scan) predict(ctx context.Context, ranges []Range, head *model.Head, take func(i int, p *scanned) error) error {
	return c.run(ctx, ranges, func(own *Trainer, i int, p *scanned) error {
		p.numbers = append(p.numbers, own.gatherAndScore(p.slot, head)...)
		at := slices.IndexFunc(p.numbers, func(x float32) bool { return x-x != 0 })
		if at < 0 || c.split == job.SplitLearned { // its positions are no rows, and the metrics count such scores as invalid
			return nil
		}
		where := c.locate(ctx, ranges[i].Lo+int64(at/head.Width))
		return fmt.Errorf("the score of %s is not a number at version %d: check the numeric fields for extreme values", where, c.version)
	}, take)
}

// locate names a row of the split, and its record where that is known.
func (c *scan) locate(ctx context.Context, row int64) string {
	where, err := c.data.LocateRow(ctx, row)
	if err != nil {
		return fmt.Sprintf("row %d of the %s split (%v)", row, c.split, err)
	}
	return where
}

func (t *Trainer) negativeRate() float32 { return float32(t.cfg.Job.Spec.Data.NegativeRate) }

// score returns the predictions for the model's input, valid until the next call.
func (t *Trainer) score(s *slot, head *model.Head) []float32 {
	t.probs = head.Predict(t.probs, t.forward(s, false))
	return t.probs
}

// scoredSamples is how many samples go through a model at a time that trains on whole lanes. In scoring, they do not depend on
// each other either.
const scoredSamples = 240

// scoresInSpans reports whether the slots are indexed and the model has no histories.
func (t *Trainer) scoresInSpans() bool { return t.lines != nil && len(t.input) == len(t.columns) }

// spanSamples returns how many samples one thread then takes through the model at a time.
func (t *Trainer) spanSamples() int {
	if t.separate != nil {
		return t.separate.PieceSamples()
	}
	return scoredSamples
}

// gatherAndScore is gather and score. The samples of an indexed slot go through the model a few at a time, so that their
// values stay in a near cache.
func (t *Trainer) gatherAndScore(s *slot, head *model.Head) []float32 {
	if !t.scoresInSpans() || s.shared > 0 || s.context != nil {
		t.gather(s, false)
		return t.score(s, head)
	}
	size := min(evalRows, t.spanSamples()*parallel.Threads())
	t.lines.load(s)
	t.logits = t.logits[:0]
	for lo := 0; lo < s.data.N; lo += size {
		n := min(size, s.data.N-lo)
		t.input = t.plan.Room(t.input, embedding.Samples{N: n})
		span{t.lines, t.input, lo, n}.gather(t.lines.parts(n * s.data.Fields))
		in := model.Input{N: n, Columns: t.input, Dense: s.data.DenseOf(lo, lo+n)}
		t.logits = append(t.logits, t.net.Forward(s.dense.values, in)...)
	}
	t.probs = head.Predict(t.probs, t.logits)
	return t.probs
}
