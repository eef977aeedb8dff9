package dataset

// Numbers appends the numbers, in the order of the files, of the rows that ReadEpoch has read at the positions [lo, hi).
func (o *Order) Numbers(dst []int64, seed, epoch uint64, lo, hi int64) []int64 {
	if lo == hi {
		return dst
	}
	p := o.split
	part, first, _ := o.partOf(lo)
	if o.deals[part] == nil {
		for order := p.shuffle(seed, epoch); lo < hi; {
			c := order.Enter(order.WindowOf(lo))
			for end := min(hi, c.To); lo < end; lo++ {
				at, row := c.Locate(lo)
				dst = append(dst, p.start[order.Units[at]]+int64(row))
			}
		}
		return dst
	}
	for deal := o.deals[part](); lo < hi; {
		lane, at, n := deal.Place(lo - first)
		w := deal.Window(lane, deal.WindowOf(lane, at))
		n = min(n, hi-lo, w.To-at)
		stream := w.Stream(seed, epoch, first, lane)
		for i := range n {
			slice, row := w.Locate(stream, at+i)
			dst = append(dst, p.start[p.parts[part]+w.Slices[slice].Unit]+int64(row))
		}
		lo += n
	}
	return dst
}
