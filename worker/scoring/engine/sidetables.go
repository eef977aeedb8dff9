package engine

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset"
)

// loadSideTables reads the side tables in the artifact, and lets requests have their keys.
func (m *Model) loadSideTables(ctx context.Context) (err error) {
	if m.carried, err = dataset.ReadSideTables(ctx, m.Data); err != nil {
		return err
	}
	tables, err := m.carried.Lookups(m.values)
	for _, table := range tables {
		m.values = m.values.WithExtra([]string{table.Key})
		for _, name := range table.Columns[1:] {
			m.sources[name] = slices.Concat([]string{table.Key}, m.sources[table.Key])
		}
	}
	m.inService = m.carried
	m.sideTables.Store(&tables)
	return err
}

// ReplaceSideTables gives the requests to come the rows of newer files: see dataset.WithNewerTables. After an error, the old rows stay.
// It must not be called by two goroutines at once.
func (m *Model) ReplaceSideTables(ctx context.Context, files []string) (unused []string, err error) {
	d, unused, err := dataset.WithNewerTables(ctx, m.Data, files)
	if err != nil {
		return nil, err
	}
	next, err := dataset.ReadSideTables(ctx, d)
	if err != nil {
		return unused, err
	}
	tables, err := next.Lookups(m.values)
	if err == nil {
		err = m.Replacement().OfSideTables(m.inService, next).Err()
	}
	if err == nil {
		m.inService = next
		m.sideTables.Store(&tables)
	}
	return unused, err
}

// Replacement returns the check of a table that the model reads.
func (m *Model) Replacement() (r dataset.Replacement) {
	if m.Replacing != nil {
		r = m.Replacing()
	}
	r.Readers = append(r.Readers, m.Data)
	return r
}
