package trainer

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Lookup says which values of a batch have no row.
type Lookup struct{ fields []fieldLookup }

// fieldLookup is the part of a Lookup for one field. It is empty if the model cannot tell.
type fieldLookup struct {
	// values counts the occurrences, and lack those of the ascending keys in lacking.
	values, lack int64
	lacking      []shard.Key
	// first says for each record whether its first value lacks a row. It is empty if none does.
	first []bool
}

// Lacks reports whether the first value that a record has in a field has no row.
func (l *Lookup) Lacks(field, record int) bool {
	first := l.fields[field].first
	return len(first) > 0 && first[record]
}

func (f *fieldLookup) lacks(k shard.Key) bool {
	_, found := slices.BinarySearch(f.lacking, k)
	return found
}

// looker is the scratch memory of Look.
type looker struct {
	columns []column
	unique  dedup
}

// column has the values of a batch in one field.
type column struct {
	field   int
	history bool
	keys    []shard.Key
	// ends has where the keys of each record end.
	ends []int32
}

var lookers = sync.Pool{New: func() any { return new(looker) }}

// Look looks up the values of a batch, once each. Several goroutines may call it, also beside Count.
func (m *Unknown) Look(b *dataset.Batch, to *Lookup) error {
	l := lookers.Get().(*looker)
	defer lookers.Put(l)
	l.columns = grow(l.columns, len(m.fields))
	told := 0
	for i := range m.fields {
		if m.plan.Tells(m.spec, i) {
			c := &l.columns[told]
			*c = column{field: i, history: m.fields[i].Sequence != "", keys: c.keys[:0], ends: grow(c.ends, b.N)}
			told++
		}
	}
	columns := l.columns[:told]
	fillColumns(columns, b)
	to.fields = grow(to.fields, len(m.fields))
	for i := range columns {
		c := &columns[i]
		l.unique.Build(c.keys)
		known, err := Known(m.plan, m.has, c.field, l.unique.Keys)
		if err != nil {
			return err
		}
		to.fields[c.field].set(c, &l.unique, known, b)
	}
	return nil
}

// columnRecords is how many records fillColumns takes at a time. They stay in the nearest cache for all fields.
const columnRecords = 32

func fillColumns(columns []column, b *dataset.Batch) {
	for first := 0; first < b.N; first += columnRecords {
		for i := range columns {
			columns[i].add(b, first, min(first+columnRecords, b.N))
		}
	}
}

// add appends the values of the records [first, end).
func (c *column) add(b *dataset.Batch, first, end int) {
	keys := c.keys
	for r := first; r < end; r++ {
		entry := r*b.Fields + c.field
		lo, hi := b.Offsets[entry], b.Offsets[entry+1]
		if c.history && b.Weights[lo] == 0 { // an empty history has a placeholder, which never gets a row
			hi = lo
		}
		for ; lo < hi; lo++ { // mostly one, which is not worth a call of copy
			keys = append(keys, b.Keys[lo])
		}
		c.ends[r] = int32(len(keys))
	}
	c.keys = keys
}

// set takes in which of the different keys of a column are known.
func (f *fieldLookup) set(c *column, unique *dedup, known []bool, b *dataset.Batch) {
	*f = fieldLookup{values: int64(len(c.keys)), lacking: f.lacking[:0], first: f.first[:0]}
	for at, k := range unique.Keys {
		if !known[at] {
			f.lack += int64(unique.Counts[at])
			f.lacking = append(f.lacking, k)
		}
	}
	if f.lack == 0 {
		return
	}
	f.first = grow(f.first, b.N)
	start := int32(0)
	for r, end := range c.ends {
		if start < end {
			f.first[r] = !known[unique.Index[start]]
		} else {
			f.first[r] = slices.ContainsFunc(b.Values(r, c.field), f.lacks)
		}
		start = end
	}
}
