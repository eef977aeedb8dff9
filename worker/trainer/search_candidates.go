package trainer

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// EvaluateCandidates scores the ordered share of rows [lo, hi) of a split with the
// supernet as it was at the version, once for every candidate: the width of every
// table. Rows are pulled once for all of them.
func (t *Trainer) EvaluateCandidates(ctx context.Context, split string, version uint64, lo, hi int64, o strategy.ScoreRequest) ([]*eval.Accumulator, error) {
	if err := t.checkRequest(o); err != nil {
		return nil, err
	}
	c, err := t.openScan(ctx, split, version)
	if err != nil {
		return nil, err
	}
	defer c.close()
	all, err := t.newCandidates(o)
	if err != nil {
		return nil, err
	}
	defer t.forgetCandidates()
	acc := make([]*eval.Accumulator, len(o.Candidates))
	for i := range acc {
		acc[i] = &eval.Accumulator{}
	}
	ranges := slices.Collect(parts(lo, hi, o.Share))
	if t.head.Retrieval != nil { // each candidate has its own vectors for the catalog
		for i := range acc {
			t.ranker = nil
			err := c.rank(ctx, ranges, func(own *Trainer, s *slot) { all.see(own, s, i, false) }, func(_ int, p *scanned) error {
				t.measureInto(acc[i], p.numbers, &p.data)
				return nil
			})
			if err != nil {
				return nil, err
			}
		}
		return acc, nil
	}
	return acc, c.run(ctx, ranges, func(own *Trainer, _ int, p *scanned) error {
		for i := range acc {
			all.see(own, p.slot, i, i > 0)
			p.numbers = append(p.numbers, own.score(p.slot, t.head)...)
		}
		return nil
	}, func(_ int, p *scanned) error {
		each := p.data.N * t.head.Width
		for i := range acc {
			t.measureInto(acc[i], p.numbers[i*each:][:each], &p.data)
		}
		return nil
	})
}

// candidates is what all threads need to score those of an order.
type candidates struct {
	strategy.ScoreRequest
	// dropped has by candidate and field the dimensions that it does not see, and gates is for sampleGates.scored.
	dropped [][][]int
	gates   []float32
}

func (t *Trainer) newCandidates(o strategy.ScoreRequest) (_ *candidates, err error) {
	all := &candidates{ScoreRequest: o}
	for i := range o.Candidates {
		all.dropped = append(all.dropped, t.search.super.dropped(o, i))
	}
	if c := t.search.sampleGates; c != nil {
		all.gates, err = c.numbers(o.Clusters)
	}
	return all, err
}

// see fills the input of a Trainer's model for candidate i. again says that it has that of the one before, of the same slot.
func (o *candidates) see(t *Trainer, s *slot, i int, again bool) {
	p := t.search.super
	if !again || len(o.Above) > 0 && !slices.Equal(o.Above[i], o.Above[i-1]) || len(o.Precisions) > 0 || t.plan.HasSequences() {
		if c := t.search.sampleGates; c != nil {
			c.scored = o.gates
		}
		if len(o.Above) > 0 {
			p.uses.above = o.Above[i]
		}
		if len(o.Precisions) > 0 {
			p.roundings.as = storedAs(o.ScoreRequest, i)
		}
		t.gather(s, false)
		p.full = append(p.full[:0], t.input[p.column]...)
	}
	copy(t.input[p.column], p.full)
	t.drop(s, o.dropped[i])
}

// forgetCandidates undoes what see has done to the Trainers of all threads.
func (t *Trainer) forgetCandidates() {
	for _, own := range t.scorers {
		if own == nil {
			continue
		}
		if c := own.search.sampleGates; c != nil {
			c.scored = nil
		}
		if c := own.search.super.uses; c != nil {
			c.above = nil
		}
		if c := own.search.super.roundings; c != nil {
			c.as = nil
		}
		model.OnlyDimensions(own.net, nil)
		own.ranker = nil
	}
}

// drop zeroes some dimensions of each field in the model's input.
func (t *Trainer) drop(s *slot, dims [][]int) {
	supernet.MaskDims(t.input[t.search.super.column], s.data.N, t.search.super.dim, dims)
	t.plan.EachEvent(t.input, s.samples(), func(_, field int, vector []float32) {
		for _, d := range dims[field] {
			vector[d] = 0
		}
	})
	model.OnlyDimensions(t.net, t.search.super.used(dims))
}

// checkRequest refuses an order that does not fit the job's tables.
func (t *Trainer) checkRequest(o strategy.ScoreRequest) error {
	if t.search.super == nil {
		return fmt.Errorf("job %s trains no supernet", t.cfg.Job.Metadata.Name)
	}
	switch n := len(o.Candidates); {
	case len(o.Above) > 0 && t.search.super.uses == nil:
		return fmt.Errorf("candidates that drop rows, which job %s does not rank", t.cfg.Job.Metadata.Name)
	case len(o.Above) > 0 && len(o.Above) != n:
		return fmt.Errorf("%d candidates with the kept rows of %d", n, len(o.Above))
	case len(o.Precisions) > 0 && t.search.super.roundings == nil:
		return fmt.Errorf("candidates with rounded weights, which job %s does not choose", t.cfg.Job.Metadata.Name)
	case len(o.Precisions) > 0 && len(o.Precisions) != n:
		return fmt.Errorf("%d candidates with the precisions of %d", n, len(o.Precisions))
	case len(o.Dims) > 0 && len(o.Dims) != n:
		return fmt.Errorf("%d candidates with the dimensions of %d", n, len(o.Dims))
	}
	tables := len(t.plan.Tables)
	for i, c := range o.Candidates {
		switch {
		case c.Fields() != tables:
			return fmt.Errorf("candidate %d has %d widths, there are %d tables", i, c.Fields(), tables)
		case len(o.Above) > 0 && len(o.Above[i]) != tables:
			return fmt.Errorf("candidate %d has the kept rows of %d tables, there are %d", i, len(o.Above[i]), tables)
		case len(o.Precisions) > 0 && len(o.Precisions[i]) != tables:
			return fmt.Errorf("candidate %d has the precisions of %d tables, there are %d", i, len(o.Precisions[i]), tables)
		case len(o.Dims) > 0 && len(o.Dims[i]) != tables:
			return fmt.Errorf("candidate %d has the dimensions of %d tables, there are %d", i, len(o.Dims[i]), tables)
		}
	}
	return nil
}

// dropped are the dimensions that a candidate of an order does not see, by field.
func (p *super) dropped(o strategy.ScoreRequest, candidate int) [][]int {
	var all [][]int
	for _, table := range p.tables {
		var dims []int
		for d := range p.dim {
			sees := d < o.Candidates[candidate].Width(table)
			if len(o.Dims) > 0 {
				sees = slices.Contains(o.Dims[candidate][table], d)
			}
			if !sees {
				dims = append(dims, d)
			}
		}
		all = append(all, dims)
	}
	return all
}

// used are the dimensions that are not dropped, [fields*dim].
func (p *super) used(dropped [][]int) []bool {
	used := slices.Repeat([]bool{true}, len(dropped)*p.dim)
	for f, dims := range dropped {
		for _, d := range dims {
			used[f*p.dim+d] = false
		}
	}
	return used
}

// partRows is how many consecutive rows are in or out of a share together.
const partRows = 512

// parts yields the ranges of [lo, hi) that belong to a share of the rows: the first
// part and others at even distances, so that files in any order are represented. Rows
// are counted from the split's beginning, so blocks that are scored elsewhere fit.
func parts(lo, hi int64, share float64) iter.Seq[Range] {
	if share >= 1 {
		return pieces(lo, hi)
	}
	return func(yield func(Range) bool) {
		for at := lo; at < hi; at += partRows {
			n := float64(at / partRows)
			if math.Floor(float64(n*share)) > math.Floor(float64((n-1)*share)) && !yield(Range{at, min(at+partRows, hi)}) {
				return
			}
		}
	}
}
