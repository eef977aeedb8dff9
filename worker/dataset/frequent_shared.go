package dataset

import (
	"context"

	"github.com/fathom-train/fathom/shard"
)

// Workers divide a Counting as they do a Pass: Merge plans a round, any worker does a Piece of it, and the last Merge makes an index.

// countingPiece is one share of a round. The second round has Candidates.
type countingPiece struct {
	Share, Shares int
	Candidates    []candidates
}

// countingResult is what a piece of the first or the second round has found.
type countingResult struct {
	Sketches []sketch
	Counts   []map[shard.Key]int64
}

// Piece does a piece of a round.
func (c *Counting) Piece(ctx context.Context, work []byte) (found []byte, failed bool, err error) {
	var piece countingPiece
	if err := decodeGob(work, &piece); err != nil {
		return nil, false, err
	}
	var r countingResult
	if share := c.order.divide(piece.Share, piece.Shares); piece.Candidates == nil {
		r.Sketches, err = c.sketch(ctx, share)
	} else {
		r.Counts, err = c.count(ctx, share, piece.Candidates)
	}
	return encodeGob(r), false, err
}

// Merge takes the results of a round, and plans the next one. Without results it begins the first, or does all for a sole worker.
func (c *Counting) Merge(ctx context.Context, _ []byte, results [][]byte, workers int) (Round, error) {
	if len(results) == 0 && workers > 1 {
		return countingRound(min(workers, c.order.lanes), nil), nil
	}
	if len(results) == 0 {
		frequent, err := c.Alone(ctx)
		return c.index(frequent), err
	}
	var sum countingResult
	if err := decodeGob(results[0], &sum); err != nil {
		return Round{}, err
	}
	for _, encoded := range results[1:] {
		var r countingResult
		if err := decodeGob(encoded, &r); err != nil {
			return Round{}, err
		}
		sum.add(&r)
	}
	if sum.Sketches != nil {
		return countingRound(len(results), c.candidates(sum.Sketches)), nil
	}
	return c.index(c.frequent(sum.Counts)), nil
}

func (sum *countingResult) add(r *countingResult) {
	for i, s := range r.Sketches {
		sum.Sketches[i].merge(s)
	}
	for i, counts := range r.Counts {
		for k, count := range counts {
			sum.Counts[i][k] += count
		}
	}
}

func countingRound(shares int, wanted []candidates) (r Round) {
	for share := range shares {
		r.Pieces = append(r.Pieces, encodeGob(countingPiece{share, shares, wanted}))
	}
	return r
}

// index has the digest of the data, so that the coordinator stores it for workers that come later.
func (c *Counting) index(frequent FrequentValues) Round {
	return Round{Index: encodeGob(frequent), Digest: c.order.split.set.Digest()}
}

// OpenFrequentValues reads the index that the last Merge of a Counting has made.
func OpenFrequentValues(index []byte) (FrequentValues, error) {
	var frequent FrequentValues
	err := decodeGob(index, &frequent)
	return frequent, err
}
