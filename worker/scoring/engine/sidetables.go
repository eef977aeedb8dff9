package engine

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset"
)

// loadSideTables reads the side tables in the artifact, and lets requests have their keys.
func (m *Model) loadSideTables(ctx context.Context) error {
	tables, err := dataset.Lookups(ctx, m.Data, m.values)
	for _, table := range tables {
		m.values = m.values.WithExtra([]string{table.Key})
		for _, name := range table.Columns[1:] {
			m.sources[name] = slices.Concat([]string{table.Key}, m.sources[table.Key])
		}
	}
	m.carried = tables
	m.sideTables.Store(&tables)
	return err
}

// ReplaceSideTables gives the requests to come the rows of newer files: see dataset.WithNewerTables. After an error, the old rows stay.
func (m *Model) ReplaceSideTables(ctx context.Context, files []string) (unused []string, err error) {
	d, unused, err := dataset.WithNewerTables(ctx, m.Data, files)
	if err != nil {
		return nil, err
	}
	tables, err := dataset.Lookups(ctx, d, m.values)
	if err == nil {
		m.sideTables.Store(&tables)
	}
	return unused, err
}
