package parquet

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// output collects the entries of a batch. While all values are of one dictionary, index
// has an entry each, and else plain.
type output struct {
	n, nulls int
	present  []uint8 // 1 per entry with a value; empty while all have one
	mode     outputMode
	dict     *dictionary
	index    []int32
	plain    values
	offsets  []int32 // the entry at which each row of a list begins
	lists    []uint8 // 1 per row whose list is not null
}

type outputMode int

const (
	outputNulls outputMode = iota // nothing but nulls so far
	outputIndex
	outputPlain
)

// begin empties the output.
func (r *leafReader) begin() {
	o := &r.out
	o.n, o.nulls, o.mode, o.dict = 0, 0, outputNulls, nil
	o.present, o.index, o.offsets, o.lists = o.present[:0], o.index[:0], o.offsets[:0], o.lists[:0]
	o.plain.reset(r.leaf.width)
	o.plain.batch = true
}

// take appends n entries to the output. present says which of them have a value, nil
// that all have; stored counts these.
func (r *leafReader) take(n int, present []uint8, stored int) error {
	o := &r.out
	if err := r.budget.Spend(int64(n) * int64(max(r.leaf.width, arrowipc.EntryBytes))); err != nil {
		return err
	}
	base := o.n
	o.n += n
	if stored < n && o.nulls == 0 {
		o.present = ones(o.present[:0], base)
	}
	if o.nulls += n - stored; o.nulls > 0 {
		if present == nil {
			o.present = ones(o.present, n)
		} else {
			o.present = append(o.present, present...)
		}
	}
	if stored == 0 {
		o.fill(n)
		return nil
	}
	if r.page.kind != pageIndex {
		if err := r.toPlain(base); err != nil {
			return err
		}
		before := len(o.plain.data)
		if err := r.page.read(&o.plain, stored); err != nil {
			return err
		}
		if stored < n {
			o.plain.spread(present, stored)
		}
		return r.budget.Spend(int64(len(o.plain.data) - before))
	}
	return r.takeIndices(base, n, present, stored)
}

// takeIndices is take for entries that are indices of the dictionary.
func (r *leafReader) takeIndices(base, n int, present []uint8, stored int) error {
	if err := r.needDictionary(); err != nil {
		return err
	}
	o := &r.out
	if o.mode == outputNulls {
		o.mode, o.dict = outputIndex, r.dict
		o.index = slices.Grow(o.index[:0], base+n)[:base]
		clear(o.index)
	}
	if o.mode == outputIndex && o.dict != r.dict {
		if err := r.toPlain(base); err != nil {
			return err
		}
	}
	from := len(o.index)
	if o.mode == outputPlain {
		from = 0
	}
	o.index = slices.Grow(o.index[:from], n)[:from+n]
	part := o.index[from:]
	if err := read(&r.page.runs, part[:stored]); err != nil {
		return err
	}
	for _, i := range part[:stored] {
		if uint32(i) >= uint32(r.dict.n) {
			return fmt.Errorf("value %d of a dictionary that has %d", uint32(i), r.dict.n)
		}
	}
	if o.mode == outputPlain {
		if err := r.gather(r.dict, part[:stored]); err != nil {
			return err
		}
		if stored < n {
			o.plain.spread(present, stored)
		}
		return nil
	}
	if stored < n {
		spread(part, present, stored)
		for i, p := range present {
			part[i] *= int32(p) // the index of a null is 0
		}
	}
	return nil
}

// fill appends n entries without a value.
func (o *output) fill(n int) {
	switch o.mode {
	case outputIndex:
		o.index = append(o.index, make([]int32, n)...)
	case outputPlain:
		o.plain.zeros(n)
	}
}

// toPlain writes out the base entries so far as values.
func (r *leafReader) toPlain(base int) error {
	o := &r.out
	switch o.mode {
	case outputNulls:
		o.plain.zeros(base)
	case outputIndex:
		if err := r.gather(o.dict, o.index[:base]); err != nil {
			return err
		}
	}
	o.mode = outputPlain
	return nil
}

// gather appends entries of a dictionary to the plain values.
func (r *leafReader) gather(d *dictionary, index []int32) error {
	if err := r.budget.Spend(d.sizeOf(index)); err != nil {
		return err
	}
	return r.out.plain.gather(&d.values, index)
}

func ones(p []uint8, n int) []uint8 {
	from := len(p)
	p = slices.Grow(p, n)[:from+n]
	for i := range p[from:] {
		p[from+i] = 1
	}
	return p
}
