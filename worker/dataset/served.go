package dataset

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// AsServed is d.ReadAs(model), but the model's fields read the model's own side tables, as they do in a server. With byKeys they
// also pass over the records' own values in those columns, as if requests had only the keys.
//
// The tables of d stay joined, because their values draw the records of a random holdout. So the model's tables get other column
// names. Dense inputs keep the values of d under such a holdout, because a record's identity shares them with the model.
func AsServed(ctx context.Context, d, model job.Data, byKeys bool) (job.Data, error) {
	joins, err := source.Joins(ctx, model)
	if err != nil {
		return d, err
	}
	var columns, aliases []string
	alias := func(column string) string {
		if at := schema.ColumnIndex(columns, column); at >= 0 {
			return aliases[at]
		}
		return column
	}
	tables := slices.Clone(d.SideTables)
	for i, j := range joins {
		t := model.SideTables[i]
		t.Column, t.Rename = alias(j.On), map[string]string{}
		t.Borrowed = &job.Borrowed{Copies: model.Copies, Number: i, Own: map[string]string{}}
		for c := 1; c < len(j.Columns); c++ {
			name := fmt.Sprintf("%s (table %d, by keys: %t)", j.Names[c], i, byKeys) // caches tell readings apart by these names
			columns, aliases = append(columns, j.Names[c]), append(aliases, name)
			if t.Rename[j.Columns[c]] = name; !byKeys {
				t.Borrowed.Own[name] = j.Names[c]
			}
		}
		tables = append(tables, t)
	}
	model.Fields, model.Dense = model.ResolvedFields(), slices.Clone(model.Dense)
	for i, f := range model.Fields {
		model.Fields[i].Column, model.Fields[i].Until = alias(f.Column), alias(f.Until)
	}
	if !d.Holdout.Random() {
		for i, in := range model.Dense {
			model.Dense[i].Column = alias(cmp.Or(in.Column, in.Name))
		}
	}
	served := d.ReadAs(model)
	served.SideTables, served.Copies = tables, d.Copies
	return served, nil
}
