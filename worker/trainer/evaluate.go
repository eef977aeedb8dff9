package trainer

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
)

// EvaluateBlocks scores blocks of a split's rows side by side, with the model as it was at the version. It delivers them in their
// order, each as soon as it is done. The training split is scored as it is, with the share of the negatives that it has.
func (t *Trainer) EvaluateBlocks(ctx context.Context, split string, version uint64, blocks []network.Range, deliver func(block int, acc *eval.Accumulator) error) error {
	c, err := t.openScan(ctx, split, version)
	if err != nil {
		return err
	}
	defer c.close()
	ranks := t.net.Head.Retrieval != nil && split != job.SplitLearned
	if split == "valid" && !ranks {
		if err := t.askAdmitted(ctx, version); err != nil {
			return err
		}
		c.cache = t.recordCache(version)
		c.threads = min(c.threads, t.net.ScoringThreads(int(c.pieceRows())))
	}
	var ranges []network.Range
	ends := make([]int, len(blocks)) // of their ranges
	for b, block := range blocks {
		if ranks && split == "train" { // in time order, where ranking for every record would take far longer than training
			block.Hi = block.Lo + min(block.Hi-block.Lo, t.cfg.Data.Rankable(1<<26))
		}
		ranges = slices.AppendSeq(ranges, network.Pieces(c.pieceRows(), block.Lo, block.Hi))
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
		t.measureInto(acc, p.numbers, &p.Data)
		return deliverUpTo(i + 1)
	}
	if ranks {
		return c.rank(ctx, ranges, (*network.Network).Gather, take)
	}
	head := t.net.Head
	if k := t.cfg.Job.Spec.Calibration; split == "train" || split == job.SplitLearned {
		head = head.ForLabel(k.Slope, k.Offset, 1)
	}
	return c.predict(ctx, ranges, head, take)
}

// measureInto adds the predictions for a batch, or its ranks, to an evaluation.
func (t *Trainer) measureInto(acc *eval.Accumulator, predictions []float32, b *dataset.Batch) {
	groups := b.Groups
	if t.net.Head.Retrieval != nil {
		groups = nil
	}
	t.net.Head.Measure(acc, predictions, b.Truth(0, b.N), b.Samples, groups)
}

// pieceRows returns how many rows are pulled at a time. With more, frequent rows are pulled less often.
func (c *scan) pieceRows() int64 {
	if c.cache == nil || !c.t.net.InPieces() {
		return network.PieceRows
	}
	return max(network.PieceRows, min(4*network.PieceRows, int64(c.t.cfg.Job.Spec.Train.BatchSize)))
}

// predict is run for the predictions of a Head. With a cache, the samples that take gets may have no keys.
func (c *scan) predict(ctx context.Context, ranges []network.Range, head *model.Head, take func(i int, p *scanned) error) error {
	return c.run(ctx, ranges, func(own *network.Network, i int, p *scanned) error {
		p.numbers = append(p.numbers, own.Predict(p.Slot, head)...)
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
