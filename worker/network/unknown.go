package network

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Unknown counts, by field, the values of records that a model has no row for.
type Unknown struct {
	// Kept has, by table, the share of the trained rows that a serving budget has kept. It may be nil.
	Kept map[string]float64
	// name is what messages call the records.
	name     string
	has      func(table int, keys []shard.Key) ([]bool, error)
	plan     *embedding.Plan
	fields   []job.Field
	spec     embedding.Spec
	of, lack []int64 // by field
}

// NewUnknown returns a counter for the model of a job. has tells which of some ascending keys have a
// row in a table, and name is what messages call the records.
func NewUnknown(j *job.Job, name string, has func(table int, keys []shard.Key) ([]bool, error)) (*Unknown, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	fields := j.Spec.Data.ResolvedFields()
	return &Unknown{name: name, has: has, plan: plan, fields: fields, spec: j.Spec.Embedding, of: make([]int64, len(fields)), lack: make([]int64, len(fields))}, nil
}

// Known reports which of a field's keys, in ascending order, have a row in any of its tables. has is as for NewUnknown.
func Known(plan *embedding.Plan, has func(table int, keys []shard.Key) ([]bool, error), field int, keys []shard.Key) ([]bool, error) {
	known := make([]bool, len(keys))
	tables, _ := plan.Holders(field)
	for _, table := range tables {
		found, err := has(table, keys)
		if err != nil {
			return nil, err
		}
		for i := range known {
			known[i] = known[i] || found[i]
		}
	}
	return known, nil
}

// Add looks up the values of a batch, and counts them.
func (m *Unknown) Add(b *dataset.Batch) error {
	var l Lookup
	if err := m.Look(b, &l); err != nil {
		return err
	}
	m.Count(&l)
	return nil
}

// Count counts the values of a batch that was looked up.
func (m *Unknown) Count(l *Lookup) {
	for i, f := range l.fields {
		m.of[i] += f.occurrences
		m.lack[i] += f.lack
	}
}

// Fields returns the fields of the model.
func (m *Unknown) Fields() []job.Field { return m.fields }

// Notices says which values have no row, and why that may be. It leaves out some fields.
func (m *Unknown) Notices(except ...string) []dataset.Notice {
	var never, rare []dataset.UnknownValues
	for _, u := range m.Shares() {
		field := slices.IndexFunc(m.fields, func(f job.Field) bool { return f.Name == u.Field })
		if f := m.fields[field]; f.ExpectsNewValues() || f.Transform == job.TransformQuantile { // no spelling makes them unknown
			continue
		}
		tables, comeAndGo := m.plan.Holders(field)
		if slices.Contains(except, u.Field) || slices.ContainsFunc(tables, func(t int) bool { return m.removalExplains(t, u) }) {
			continue
		}
		if comeAndGo {
			rare = append(rare, u)
		} else {
			never = append(never, u)
		}
	}
	return append(dataset.UnknownNotices(m.name, never), dataset.RowlessNotices(m.name, rare)...)
}

// removalExplains reports whether a budget may be why a field's values lack rows. It keeps the most frequent ones, so at least their
// share of the values should be known.
func (m *Unknown) removalExplains(table int, u dataset.UnknownValues) bool {
	if table >= len(m.plan.Tables) {
		return m.Kept != nil // counters are thinned out too
	}
	kept, ok := m.Kept[m.plan.Tables[table].Name]
	expected := kept * float64(u.Values)
	return ok && kept < 1 && (1-u.Share >= kept/2 || expected < 10)
}

// Thinned reports whether a budget has dropped rows of a field.
func (m *Unknown) Thinned(field int) bool {
	return slices.ContainsFunc(m.plan.Fields[field], func(p embedding.Part) bool {
		kept, ok := m.Kept[m.plan.Tables[p.Table].Name]
		return ok && kept < 1
	})
}

// Reset forgets the values that have been counted.
func (m *Unknown) Reset() {
	clear(m.of)
	clear(m.lack)
}

// Shares lists the shares of the values without a row, field by field.
func (m *Unknown) Shares() (all []dataset.UnknownValues) {
	for i, f := range m.fields {
		if m.of[i] > 0 {
			all = append(all, dataset.UnknownValues{Field: f.Name, Split: m.name, Share: float64(m.lack[i]) / float64(m.of[i]), Values: m.of[i]})
		}
	}
	return all
}

// Lookup says which values of a batch have no row.
type Lookup struct{ fields []fieldLookup }

// Values are the values of a batch in one field.
type Values struct {
	// Keys has each of them at least once, and Known says whether it has a row.
	Keys  []shard.Key
	Known []bool
	// Only has for each record the place of its value in Keys, or -1 unless it has exactly one.
	Only []int32
}

// fieldLookup is the part of a Lookup for one field. It is empty if the model cannot tell.
type fieldLookup struct {
	Values
	// The first distinct keys ascend. The others are the placeholders of empty histories.
	distinct int
	// occurrences counts the values, and lack those without a row.
	occurrences, lack int64
}

// Values returns the values of the batch b, which was looked up, in a field. If the model cannot tell, all count as known. Several
// goroutines may call it for different fields.
func (l *Lookup) Values(b *dataset.Batch, field int) *Values {
	f := &l.fields[field]
	if len(f.Only) == 0 {
		scratch := lookers.Get().(*looker)
		defer lookers.Put(scratch)
		c := &scratch.untold
		*c = column{field: field, keys: c.keys[:0], ends: Grow(c.ends, b.N)}
		c.add(b, 0, b.N)
		scratch.unique.Build(c.keys)
		f.setValues(c, &scratch.unique, slices.Repeat([]bool{true}, len(scratch.unique.Keys)), b)
	}
	return &f.Values
}

// Lacks reports whether a record has one value in a field, which has no row.
func (l *Lookup) Lacks(field, record int) bool {
	f := &l.fields[field]
	return f.lack > 0 && f.Only[record] >= 0 && !f.Known[f.Only[record]]
}

func (f *fieldLookup) lacks(k shard.Key) bool {
	at, found := slices.BinarySearch(f.Keys[:f.distinct], k)
	return found && !f.Known[at]
}

// looker is the scratch memory of Look.
type looker struct {
	columns []column
	untold  column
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
	l.columns = Grow(l.columns, len(m.fields))
	told := 0
	for i := range m.fields {
		if m.plan.Tells(m.spec, i) {
			c := &l.columns[told]
			*c = column{field: i, history: m.fields[i].Sequence != "", keys: c.keys[:0], ends: Grow(c.ends, b.N)}
			told++
		}
	}
	columns := l.columns[:told]
	fillColumns(columns, b)
	to.fields = Grow(to.fields, len(m.fields))
	for i := range to.fields {
		f := &to.fields[i]
		*f = fieldLookup{Keys: f.Keys[:0], Only: f.Only[:0]}
	}
	for i := range columns {
		c := &columns[i]
		l.unique.Build(c.keys)
		known, err := Known(m.plan, m.has, c.field, l.unique.Keys)
		if err != nil {
			return err
		}
		f := &to.fields[c.field]
		f.setValues(c, &l.unique, known, b)
		for at, n := range l.unique.Counts {
			f.occurrences += int64(n)
			if !f.Known[at] {
				f.lack += int64(n)
			}
		}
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

// setValues takes in a column, and which of its different keys are known.
func (f *fieldLookup) setValues(c *column, unique *dedup, known []bool, b *dataset.Batch) {
	f.Keys, f.Known, f.distinct = append(f.Keys[:0], unique.Keys...), known, len(known)
	f.Only = Grow(f.Only, b.N)
	start := int32(0)
	for r, end := range c.ends {
		f.Only[r] = -1
		if end == start+1 {
			f.Only[r] = unique.Index[start]
		} else if end == start && len(b.Values(r, c.field)) == 1 {
			placeholder := b.Values(r, c.field)[0]
			f.Only[r] = int32(len(f.Keys))
			f.Known = append(f.Known, !f.lacks(placeholder))
			f.Keys = append(f.Keys, placeholder)
		}
		start = end
	}
}
