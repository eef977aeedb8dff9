package budget

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// project turns rows of the trained model into those of a shape's table, with its folded statistics.
func (m *full) project(ctx context.Context, n *distill.Net, table int, keys []shard.Key, rows []float32) ([]float32, error) {
	rows = n.Project(nil, table, rows)
	for _, f := range n.Folds {
		if f.Into != n.Sources[table] {
			continue
		}
		cross := shard.NewHasher(m.Job.Spec.Data.ResolvedFields()[f.Field].KeyName())
		counted := []shard.Key{embedding.TotalKey}
		for _, k := range keys {
			counted = append(counted, cross.Mixed(uint64(k)))
		}
		counts := client.Rows{Table: uint16(f.Counter), Width: embedding.CounterWidth, Keys: counted, Values: make([]float32, len(counted)*embedding.CounterWidth)}
		// The artifact wants ascending keys, and tables are projected side by side, so each call has Rows of its own.
		if err := probe.NewRows(m.weights, f.Counter+1).Pull(ctx, 0, []client.Rows{counts}, nil); err != nil {
			return nil, err
		}
		rows = slices.Clone(rows)
		formula := embedding.NewFormula(f.Kind, embedding.TallyOf(counts.Values))
		numbers := make([]float32, len(f.Weights))
		for i := range keys {
			clear(numbers)
			formula.Add(numbers, embedding.TallyOf(counts.Values[(1+i)*embedding.CounterWidth:]), 1)
			rows[i*n.Plan.Tables[table].Width] += kernel.Dot(f.Weights, numbers)
		}
	}
	return rows, nil
}
