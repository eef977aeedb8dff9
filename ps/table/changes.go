package table

import (
	"math/bits"
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// changes are what has happened to a table since Track: an incremental checkpoint holds only that.
type changes struct {
	// rows has a bit for every row number that was written to.
	rows []uint64
	// gone are the keys that have left. One may be there twice, or have a row again.
	gone []shard.Key
}

// goneSlack is by how many the keys that have left may outnumber the rows before changes are not tracked any more.
const goneSlack = 1 << 16

// Track begins to note which rows change or leave. It costs a bit per row.
func (t *Table) Track() {
	t.changes = &changes{}
	if t.waiting != nil {
		t.waiting.Track()
	}
}

// MarkChanged and MarkGone add changes that have happened before Track.
func (t *Table) MarkChanged(k shard.Key) {
	if row := t.find(k, spread(k)); row != none {
		t.changes.mark(row)
	}
}

func (t *Table) MarkGone(keys []shard.Key) { t.changes.gone = append(t.changes.gone, keys...) }

func (c *changes) mark(row uint32) {
	word := int(row >> 6)
	if word >= len(c.rows) {
		c.rows = append(c.rows, make([]uint64, word+1-len(c.rows))...)
	}
	c.rows[word] |= 1 << (row & 63)
}

func (c *changes) has(row int) bool { return row>>6 < len(c.rows) && c.rows[row>>6]>>(row&63)&1 != 0 }

// left notes that a key has left, and with it the row number behind the last.
func (t *Table) left(k shard.Key) {
	c := t.changes
	switch {
	case c == nil:
	case len(c.gone) > t.rows+goneSlack:
		t.changes = nil
	default:
		c.gone = append(c.gone, k)
		if c.has(t.rows) {
			c.rows[t.rows>>6] &^= 1 << (t.rows & 63)
		}
	}
}

// frozen returns the changes as they are now; nil for nil.
func (c *changes) frozen() *changes {
	if c == nil {
		return nil
	}
	return &changes{slices.Clone(c.rows), slices.Clip(c.gone)}
}

// Changes returns how many rows have changed since Track, and which keys have left; ok is false if that is not known.
func (v *View) Changes() (rows int, gone []shard.Key, ok bool) {
	if v.changes == nil {
		return 0, nil, false
	}
	for _, word := range v.changes.rows {
		rows += bits.OnesCount64(word)
	}
	return rows, v.changes.gone, true
}

// ChangedBlock is Block for the rows that Changes counts.
func (v *View) ChangedBlock(dst []byte, i int) []byte { return v.block(dst, i, v.changes) }

// Continues reports whether a warm start does no more to the rows of a table with the schema before than Continue.
func (s Schema) Continues(before Schema) bool {
	same := func(a, b Column) bool {
		if a.Name != b.Name || a.Width != b.Width || a.Optimizer.Name != b.Optimizer.Name || a.Optimizer.Counts() != b.Optimizer.Counts() {
			return false
		}
		x, errX := optim.New(a.Optimizer.WithDefaults())
		y, errY := optim.New(b.Optimizer.WithDefaults())
		return errX == nil && errY == nil && x.Slots(a.Width) == y.Slots(b.Width) &&
			!a.Frozen && !b.Frozen && !a.Optimizer.EveryRow && !(b.Optimizer.EveryRow && before.State != "")
	}
	return s.ID == before.ID && s.Uses == before.Uses && s.State == before.State && s.Name == before.Name && slices.EqualFunc(s.Columns, before.Columns, same) &&
		(s.ExpireSteps > 0) == (before.ExpireSteps > 0) && s.SameCounts(before) &&
		(s.countsUpdates() || !before.countsUpdates()) && (s.settles() || !before.settles())
}

// Continue writes a stored row of a table that this one Continues as a row of this one: it has had the steps that it
// missed, and gets an age if it has none. It changes the old row.
func (t *Table) Continue(dst []float32, from *Table, old []float32) {
	n := from.rowFloats
	if from.lazy {
		from.lead(old, from.now)
		n--
	}
	copy(dst, old[:n])
	t.InheritAge(dst[:t.rowFloats], from, old)
}

// Like reports whether Continue would leave the rows of a table as they are.
func (t *Table) Like(from *Table) bool {
	return !from.lazy && t.age == from.age && t.schema.settles() == from.schema.settles()
}

// TakeOver moves all rows of a table whose schema this one Continues into this one, which is empty. The other is
// left empty.
func (t *Table) TakeOver(from *Table) {
	if t.waiting != nil {
		t.waiting.TakeOver(from.waiting)
	}
	t.index, from.index = from.index, t.index // the rows keep their numbers
	t.rows, t.regions, from.regions = from.rows, from.regions, t.regions
	if t.Like(from) {
		t.pool, from.pool, t.base, t.hash = from.pool, t.pool, from.base, from.hash
	} else {
		t.convert(from)
	}
	t.terms = nil
	from.terms = nil
	from.base, from.rows, from.hash = nil, 0, [2]uint64{}
}

// convert copies the rows with Continue. Their pages are given back on the way, so that they are never held twice.
func (t *Table) convert(from *Table) {
	old := make([]float32, from.rowFloats)
	for n := range uint32(from.rows) {
		if int(n) == len(t.base)<<t.rowBits {
			t.base = append(t.base, t.pool.get())
		}
		k, mem := *from.key(n), t.at(n)
		*t.key(n) = k
		copy(old, from.floats(from.at(n)))
		t.Continue(t.floats(mem), from, old)
		t.rehash(k, mem)
		if page := n >> from.rowBits; (n+1)>>from.rowBits != page {
			from.pool.giveBack([]unsafe.Pointer{from.base[page]})
		}
	}
}
