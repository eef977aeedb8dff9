package encode

import (
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// dictCache keeps the encoded dictionary of a column: consecutive batches
// share theirs.
type dictCache struct {
	of arrow.ArrayData
	// col has the key of every entry, and after the last one that of a missing value.
	col    Column
	faults map[int]string
	events map[int]event
	// placed is 1 + the place of an entry among the different values of the unit, and 0
	// for those that are not in used.
	placed []uint32
	used   []int32
	// repeats says that many entries have the same key.
	repeats bool
	mixed   []uint64 // memory of Column.addTo
}

// place returns the place of an entry that has none yet.
func (d *dictCache) place(code int32, met *distinct) uint16 {
	place := met.place(d.col.Keys[code])
	d.placed[code] = 1 + uint32(place)
	d.used = append(d.used, code)
	return place
}

// placeAll is column.places where entries have different keys. No processor foresees which of them are new, so the loop
// does the same for all.
func (d *dictCache) placeAll(to []uint16, step int, rows, codes []int32, met *distinct) {
	before := len(d.used)
	d.used = slices.Grow(d.used, len(rows))
	placed, fresh := d.placed, d.used[before:before+len(rows)]
	n, next := 0, uint32(len(met.keys)+1)
	for i, r := range rows {
		code := codes[r]
		p := placed[code]
		isNew := uint32((uint64(p) - 1) >> 63)
		p |= next & -isNew
		placed[code], fresh[n], to[i*step] = p, code, uint16(p-1)
		n, next = n+int(isNew), next+isNew
	}
	d.used = d.used[:before+n]
	for _, code := range fresh[:n] {
		met.add(d.col.Keys[code])
	}
}

// forget makes the dictionary ready for another unit.
func (d *dictCache) forget() {
	for _, code := range d.used {
		d.placed[code] = 0
	}
	d.used = d.used[:0]
}

// encodeDict encodes the dictionary and repeats its entries.
func (e *Encoder) encodeDict(i int, f *schema.Field, c *Column, a *array.Dictionary) error {
	d := &e.dicts[i]
	if data := a.Data().Dictionary(); d.of != data {
		if err := e.encodeEntries(i, f, d, a.Dictionary()); err != nil {
			return err
		}
		d.of = data
	}
	if d.col.Ends == nil && len(d.faults)+len(d.events) == 0 {
		d.look(c, a)
		return nil
	}
	if d.col.Weights != nil {
		c.Weights = make([]float32, 0, a.Len())
	}
	for r := range a.Len() {
		if a.IsNull(r) {
			c.Keys = append(c.Keys, f.Hash.Missing())
			if c.Weights != nil {
				c.Weights = append(c.Weights, 1)
			}
		} else {
			v := a.GetValueIndex(r)
			if msg, ok := d.faults[v]; ok {
				e.Fault(r, 1+f.Col, "%s", msg)
			}
			if o, ok := d.events[v]; ok {
				e.event(r, i, o.Kind, o.Size)
			}
			lo, hi := d.col.Span(v)
			c.Keys = append(c.Keys, d.col.Keys[lo:hi]...)
			if c.Weights != nil {
				c.Weights = append(c.Weights, d.col.Weights[lo:hi]...)
			}
		}
		if d.col.Ends != nil {
			c.Ends = append(c.Ends, int32(len(c.Keys)))
		}
	}
	return nil
}

// encodeEntries encodes the entries of a dictionary.
func (e *Encoder) encodeEntries(i int, f *schema.Field, d *dictCache, entries arrow.Array) error {
	if e.sub == nil {
		e.sub = New(e.Schema)
		e.sub.entries = true
	}
	sub := e.sub
	sub.Faults, sub.Events = sub.Faults[:0], sub.Events[:0]
	d.of, sub.Cols[i] = nil, d.col // the memory of the one before
	if err := sub.EncodeField(i, f, entries); err != nil {
		return err
	}
	d.forget()
	d.col, d.repeats, d.faults, d.events = sub.Cols[i], f.Numeric || f.Part != "", nil, nil
	if len(sub.Faults)+len(sub.Events) > 0 {
		d.faults, d.events = make(map[int]string), make(map[int]event)
	}
	if d.col.Ends == nil {
		d.col.Keys = append(d.col.Keys, f.Hash.Missing())
		if d.col.Weights != nil {
			d.col.Weights = append(d.col.Weights, 1)
		}
		d.placed = slices.Grow(d.placed[:0], len(d.col.Keys))[:len(d.col.Keys)]
	}
	for _, ft := range sub.Faults {
		d.faults[ft.Row] = ft.Msg
	}
	for _, o := range sub.Events {
		d.events[o.Row] = o
	}
	return nil
}

// look fills a column whose entries have one value each, and nothing unusual.
func (d *dictCache) look(c *Column, a *array.Dictionary) {
	n := a.Len()
	c.ownCodes = slices.Grow(c.ownCodes[:0], n)[:n]
	c.codes = c.ownCodes
	index, ok := a.Indices().(*array.Int32) // as Parquet files have it
	switch {
	case ok && a.NullN() == 0:
		c.codes = index.Int32Values()
	case ok:
		copy(c.codes, index.Int32Values())
	default:
		for r := range c.codes {
			if a.IsValid(r) {
				c.codes[r] = int32(a.GetValueIndex(r))
			}
		}
	}
	if a.NullN() > 0 {
		valid, first, missing := a.NullBitmapBytes(), a.Offset(), int32(len(d.placed)-1)
		for r, code := range c.codes {
			if at := first + r; valid[at>>3]>>(at&7)&1 == 0 { // compiled without a branch
				code = missing
			}
			c.codes[r] = code
		}
	}
	d.attach(c)
}

// attach makes the codes of a column stand for the dictionary's entries.
func (d *dictCache) attach(c *Column) {
	c.dict = d
	if d.col.Weights != nil {
		c.weighed(len(c.codes))
		for r, code := range c.codes {
			c.Weights[r] = d.col.Weights[code]
		}
	}
}
