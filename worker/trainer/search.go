package trainer

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/network"
)

// EvaluateCandidates scores the ordered share of rows [lo, hi) of a split with the supernet as it was at the version, once for
// every candidate: the width of every table. Rows are pulled once for all of them.
func (t *Trainer) EvaluateCandidates(ctx context.Context, split string, version uint64, lo, hi int64, o strategy.ScoreRequest) ([]*eval.Accumulator, error) {
	all, err := t.net.NewCandidates(o)
	if err != nil {
		return nil, err
	}
	c, err := t.openScan(ctx, split, version)
	if err != nil {
		return nil, err
	}
	defer c.close()
	defer t.forgetCandidates()
	acc := make([]*eval.Accumulator, len(o.Candidates))
	for i := range acc {
		acc[i] = &eval.Accumulator{}
	}
	ranges := slices.Collect(parts(lo, hi, o.Share))
	if t.net.Head.Retrieval != nil { // each candidate has its own vectors for the catalog
		for i := range acc {
			t.ranker = nil
			err := c.rank(ctx, ranges, func(own *network.Network, s *network.Slot) { all.Gather(own, s, i, false) }, func(_ int, p *scanned) error {
				t.measureInto(acc[i], p.numbers, &p.Data)
				return nil
			})
			if err != nil {
				return nil, err
			}
		}
		return acc, nil
	}
	return acc, c.run(ctx, ranges, func(own *network.Network, _ int, p *scanned) error {
		p.numbers = all.AppendPredictions(p.numbers, own, p.Slot)
		return nil
	}, func(_ int, p *scanned) error {
		each := p.Data.N * t.net.Head.Width
		for i := range acc {
			t.measureInto(acc[i], p.numbers[i*each:][:each], &p.Data)
		}
		return nil
	})
}

// forgetCandidates lets the networks of all threads see the whole supernet again.
func (t *Trainer) forgetCandidates() {
	t.ranker = nil
	for _, own := range t.networks {
		if own != nil {
			own.ForgetCandidates()
		}
	}
}

// Survey reports what a search goes by after the supernet is trained (phase SURVEYING): of every table the rows that one shard
// (its place in the routes) holds at the version, the rows that the thresholds keep, and what thresholds and gates have learned.
func (t *Trainer) Survey(ctx context.Context, version uint64, at int) (*strategy.Survey, error) {
	var clusters *network.Clustering
	if at == 0 {
		clusters = t.net.NewClustering()
	}
	if clusters != nil {
		if err := t.cluster(ctx, version, clusters); err != nil {
			return nil, err
		}
	}
	pull := func(dense [][]float32) error { return t.cfg.Client.Pull(ctx, version, nil, dense) }
	return t.net.Survey(clusters, pull, func(table int, rows func(keys []shard.Key, weights []float32) error) error {
		return t.cfg.Client.Scan(ctx, at, version, uint16(table), rows)
	})
}

// clusterRows is about how many samples of the validation split are grouped.
const clusterRows = 1 << 14

// cluster adds samples of the validation split, evenly taken, with the gates that they have open at the version.
func (t *Trainer) cluster(ctx context.Context, version uint64, clusters *network.Clustering) error {
	valid, err := t.openScan(ctx, "valid", version)
	if err != nil {
		return fmt.Errorf("group the samples by their gates: %w", err)
	}
	defer valid.close()
	rows := valid.data.Rows()
	share := min(1, clusterRows/float64(max(1, rows)))
	return valid.run(ctx, slices.Collect(parts(0, rows, share)), func(own *network.Network, _ int, p *scanned) error {
		p.numbers = append(p.numbers, own.GateLogits(p.Slot)...)
		return nil
	}, func(_ int, p *scanned) error {
		clusters.Add(p.numbers)
		return nil
	})
}

// partRows is how many consecutive rows are in or out of a share together.
const partRows = 512

// parts yields the ranges of [lo, hi) that belong to a share of the rows: the first
// part and others at even distances, so that files in any order are represented. Rows
// are counted from the split's beginning, so blocks that are scored elsewhere fit.
func parts(lo, hi int64, share float64) iter.Seq[network.Range] {
	if share >= 1 {
		return network.Pieces(network.PieceRows, lo, hi)
	}
	return func(yield func(network.Range) bool) {
		for at := lo; at < hi; at += partRows {
			n := float64(at / partRows)
			if math.Floor(float64(n*share)) > math.Floor(float64((n-1)*share)) && !yield(network.Range{Lo: at, Hi: min(at+partRows, hi)}) {
				return
			}
		}
	}
}
