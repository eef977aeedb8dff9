package dataset

import (
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

// Folds appends those of a batch that ReadEpoch has read at the positions [lo, hi).
func (o *Order) Folds(dst []uint8, b *Batch, seed, epoch uint64, lo, hi int64) []uint8 {
	first := len(dst)
	if dst = append(dst, b.Folds...); len(b.Folds) == 0 {
		for _, n := range o.Identities(make([]uint64, 0, b.N), seed, epoch, lo, hi) {
			dst = append(dst, encode.Fold(n))
		}
	}
	for i, period := range b.Periods {
		if period > 0 {
			dst[first+i] = derive.FoldOf(period)
		}
	}
	return dst
}

// identity is that of job.ByPosition. It stays with a row when files are added before it, left out or renamed, and when the job's fields
// change. The block's positives tell daily files apart that list the same users in the same order.
func (u *unit) identity(row int) uint64 {
	return uint64(u.positives)<<40 | uint64(u.rows)<<20 | uint64(row)
}

// Identities appends a number for each row that ReadEpoch has read at the positions [lo, hi). It is the same in every epoch,
// and in later jobs with the same file. Rows of different blocks may have the same.
func (o *Order) Identities(dst []uint64, seed, epoch uint64, lo, hi int64) []uint64 {
	return o.appendRows(dst, seed, epoch, lo, hi, func(unit, row int) uint64 { return o.split.units[unit].identity(row) })
}

// RowNumbers is Identities with the place of each row in the order of the files, which no other row has.
func (o *Order) RowNumbers(dst []uint64, seed, epoch uint64, lo, hi int64) []uint64 {
	return o.appendRows(dst, seed, epoch, lo, hi, func(unit, row int) uint64 { return uint64(o.split.start[unit]) + uint64(row) })
}

func (o *Order) appendRows(dst []uint64, seed, epoch uint64, lo, hi int64, number func(unit, row int) uint64) []uint64 {
	if lo == hi {
		return dst
	}
	p := o.split
	part, first, _ := o.partOf(lo)
	if o.deals[part] == nil {
		for order := p.shuffle(seed, epoch); lo < hi; {
			c := order.Enter(order.WindowOf(lo))
			c.Locate(lo, min(hi, c.To), func(at, row int) {
				dst = append(dst, number(int(order.Units[at]), row))
			})
			lo = c.To
		}
		return dst
	}
	for deal := o.deals[part](); lo < hi; {
		lane, at, n := deal.Place(lo - first)
		w := deal.Window(lane, deal.WindowOf(lane, at))
		n = min(n, hi-lo, w.To-at)
		stream := w.Stream(seed, epoch, first, lane)
		w.Locate(stream, at, at+n, func(slice, row int) {
			dst = append(dst, number(p.parts[part]+w.Slices[slice].Unit, row))
		})
		lo += n
	}
	return dst
}
