package network

import (
	"slices"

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
