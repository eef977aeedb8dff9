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
	"github.com/fathom-train/fathom/coordinator/search"
)

// EvaluateCandidates scores the ordered share of rows [lo, hi) of a split with the
// supernet as it was at the version, once for every candidate: the width of every
// table. Rows are pulled once for all of them.
func (t *Trainer) EvaluateCandidates(ctx context.Context, split string, version uint64, lo, hi int64, o search.ScoreRequest) ([]*eval.Accumulator, error) {
	if err := t.checkRequest(o); err != nil {
		return nil, err
	}
	p := t.search.super
	dropped := make([][][]int, len(o.Candidates))
	acc := make([]*eval.Accumulator, len(o.Candidates))
	for i := range acc {
		acc[i], dropped[i] = &eval.Accumulator{}, p.dropped(o, i)
	}
	if c := t.search.sampleGates; c != nil {
		var err error
		if c.scored, err = c.numbers(o.Clusters); err != nil {
			return nil, err
		}
		defer func() { c.scored = nil }()
	}
	if len(o.Above) > 0 {
		defer func() { p.uses.above = nil }()
	}
	if p.roundings != nil {
		defer func() { p.roundings.as = nil }()
	}
	defer model.OnlyDimensions(t.net, nil)
	var full []float32
	// see fills the model's input for candidate i. again says that it has that of the one before, of the same slot.
	see := func(s *slot, i int, again bool) {
		if !again || len(o.Above) > 0 && !slices.Equal(o.Above[i], o.Above[i-1]) || len(o.Precisions) > 0 || t.plan.HasSequences() {
			if len(o.Above) > 0 {
				p.uses.above = o.Above[i]
			}
			if len(o.Precisions) > 0 {
				p.roundings.as = storedAs(o, i)
			}
			t.gather(s, false)
			full = append(full[:0], t.input[p.column]...)
		}
		copy(t.input[p.column], full)
		t.drop(s, dropped[i])
	}
	if t.head.Retrieval != nil { // each candidate has its own vectors for the catalog
		defer func() { t.ranker = nil }()
		for i := range acc {
			t.ranker = nil
			if err := t.evaluateRanks(ctx, acc[i], split, version, parts(lo, hi, o.Share), func(s *slot) { see(s, i, false) }); err != nil {
				return nil, err
			}
		}
		return acc, nil
	}
	return acc, t.scan(ctx, split, version, parts(lo, hi, o.Share), func(s *slot, _ int64) error {
		for i := range acc {
			see(s, i, i > 0)
			t.head.MeasureWeighted(acc[i], t.score(s, t.head), s.data.Truth(0, s.data.N), s.data.Samples, s.data.Groups)
		}
		return nil
	})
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
func (t *Trainer) checkRequest(o search.ScoreRequest) error {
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
func (p *super) dropped(o search.ScoreRequest, candidate int) [][]int {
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
func parts(lo, hi int64, share float64) iter.Seq2[int64, int64] {
	if share >= 1 {
		return pieces(lo, hi)
	}
	return func(yield func(lo, hi int64) bool) {
		for at := lo; at < hi; at += partRows {
			n := float64(at / partRows)
			if math.Floor(float64(n*share)) > math.Floor(float64((n-1)*share)) && !yield(at, min(at+partRows, hi)) {
				return
			}
		}
	}
}
