package preview

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// The records of a Table are drawn at random, as every n-th could be in step with the data. Whether one is drawn depends on how
// many of its file are still wanted. So the units are decoded and turned into texts side by side, and only take turns to draw.

// drawing is a unit from which records are drawn.
type drawing struct {
	*source.Unit
	seed uint64 // the number of its file
	// left is how many records it has together with the later drawings of its file.
	left int
	// before delivers how many of these are wanted, and after takes what then remains.
	before, after chan int
}

// drawn is what a drawing yields beside its records, as in a Table.
type drawn struct {
	stored []string
	broken error
}

// read takes about want records, of each file as many as it stands for.
func (t *Table) read(ctx context.Context, opened *source.Texts, files []lookedFile, want int) error {
	all := t.drawings(files, want)
	kept := newSample(int(min(int64(want), t.Total)), textBytesMax)
	t.Stored = make([]string, len(t.Columns))
	draw := func(ctx context.Context, _, i int, to *drawn) error {
		return all[i].draw(ctx, opened, t.Columns, kept, to)
	}
	err := parallel.InOrder(ctx, len(all), source.Decoders(), draw, func(_ int, d *drawn) error {
		t.Broken = cmp.Or(t.Broken, d.broken)
		for c, stored := range d.stored { // a column has its type from the first file that gives it one
			t.Stored[c] = cmp.Or(t.Stored[c], stored)
		}
		return nil
	})
	t.Rows = kept.rows()
	for c, stored := range t.Stored {
		t.Stored[c] = cmp.Or(stored, arrow.Null.String())
	}
	return err
}

// drawings chooses the units for about want records.
func (t *Table) drawings(files []lookedFile, want int) (chosen []drawing) {
	units := int64(min(want, max(16, want/4096)))
	all := max(1, t.Estimated)
	upTo := func(records int64) int { return int(records * min(int64(want), all) / all) }
	var before int64
	for i, f := range files {
		own := f.standsFor()
		records := upTo(before+own) - upTo(before)
		before += own
		if records == 0 {
			continue
		}
		// The records of a daily file are often in the order of their time, so the files must not all be read from their start.
		offset := int(random.Below(1, uint64(i), uint64(len(f.units))))
		switch i {
		case 0:
			offset = 0
		case len(files) - 1:
			offset = len(f.units) - 1
		}
		some := f.someUnits(int((units*own+all-1)/all), records, offset)
		left := source.Records(some)
		wanted := make(chan int, 1)
		wanted <- records
		for _, u := range some {
			d := drawing{Unit: u, seed: uint64(i), left: left, before: wanted, after: make(chan int, 1)}
			chosen = append(chosen, d)
			left -= u.Records
			wanted = d.after
		}
	}
	return chosen
}

// drawnAtOnce is how many records are turned into texts together, column by column.
const drawnAtOnce = 128

// draw decodes the unit. The drawing before it must have begun, because it waits for that.
func (d drawing) draw(ctx context.Context, opened *source.Texts, columns []string, kept *sample, to *drawn) error {
	*to = drawn{}
	end := d.left - d.Records
	wanted := -1 // not known yet
	wait := func() error {
		if wanted < 0 {
			select {
			case wanted = <-d.before:
			case <-ctx.Done():
			}
		}
		return context.Cause(ctx)
	}
	handOn := sync.OnceFunc(func() { d.after <- wanted })
	err := d.Src.Load(ctx, d.Unit, func(r *cells.Records) error {
		if err := wait(); err != nil {
			return err
		}
		records, good := d.choose(r, wanted)
		wanted -= len(records)
		left := d.left
		placeOf := func(record int) place { return place{d.seed, left - record} }
		if d.left -= int(r.Rec.NumRows()); d.left == end {
			handOn()
		}
		if to.broken == nil && len(r.Broken) > 0 {
			to.broken = firstBroken(r)
		}
		if to.stored == nil && good {
			to.stored = storedTypes(opened, r, columns, source.Lacks(d.Src))
		}
		for some := range slices.Chunk(records, drawnAtOnce) {
			some = kept.takes(some, placeOf)
			kept.add(opened.Rows(r, some), some, placeOf)
		}
		return nil
	})
	if err == nil { // a unit may have no record batch at all
		err = wait()
	}
	if err == nil {
		handOn()
	}
	return err
}

// choose draws from the next record batch. good says that some of its records could be cut into columns.
func (d drawing) choose(r *cells.Records, wanted int) (records []int, good bool) {
	for n := range int(r.Rec.NumRows()) {
		if r.IsBroken(n) {
			continue
		}
		good = true
		if left := d.left - n; int(random.Below(d.seed, uint64(left), uint64(max(left, 1)))) < wanted-len(records) {
			records = append(records, n)
		}
	}
	return records, good
}

// storedTypes returns the type of each column, or the empty text where a record batch gives it none.
func storedTypes(opened *source.Texts, r *cells.Records, columns, absent []string) []string {
	types := make([]string, len(columns))
	for c, name := range columns {
		if slices.Contains(absent, name) {
			continue
		}
		if stored := cells.StoredType(opened.Column(r, c).DataType()); stored.ID() != arrow.NULL {
			types[c] = stored.String()
		}
	}
	return types
}
