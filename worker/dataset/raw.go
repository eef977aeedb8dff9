package dataset

import (
	"context"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// Raw returns at most limit of the rows [lo, hi), evenly spread.
func (p *Split) Raw(ctx context.Context, lo, hi, limit int64) (*request.Raw, error) {
	s := p.set
	batch, err := p.readSpread(ctx, lo, hi, limit)
	return request.NewRaw(batch, s.schema, s.derived, s.numbers, s.fixed), err
}

func (p *Split) readSpread(ctx context.Context, lo, hi, limit int64) (all Batch, err error) {
	if hi-lo <= limit {
		err = p.readRaw(ctx, &all, lo, hi)
		return all, err
	}
	all = Batch{Fields: len(p.set.schema.Fields), Offsets: []int32{0}}
	var one Batch
	for i := range limit {
		// Equal distances would fall in step with a file whose records repeat a pattern.
		from, to := lo+i*(hi-lo)/limit, lo+(i+1)*(hi-lo)/limit
		at := from + int64(random.Below(0, uint64(i), uint64(to-from)))
		if err := p.readRaw(ctx, &one, at, at+1); err != nil {
			return all, err
		}
		all.AppendMixed(&one, 0, nil, 0, nil)
	}
	return all, nil
}
