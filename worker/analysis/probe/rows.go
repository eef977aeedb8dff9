package probe

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Rows keeps the rows of a model that were asked for: the same records are scored many times. It answers for keys in any
// order. It is for one goroutine.
type Rows struct {
	of trainer.Weights
	// By table: where the row of a key begins in values.
	at     []map[shard.Key]int
	values [][]float32
}

// NewRows keeps the rows of a model with so many tables.
func NewRows(of trainer.Weights, tables int) *Rows {
	r := &Rows{of: of, at: make([]map[shard.Key]int, tables), values: make([][]float32, tables)}
	for t := range r.at {
		r.at[t] = map[shard.Key]int{}
	}
	return r
}

// Forget frees the rows that have been read. They are read again when they are needed.
func (r *Rows) Forget() { *r = *NewRows(r.of, len(r.at)) }

// Pull implements trainer.Weights.
func (r *Rows) Pull(ctx context.Context, version uint64, wanted []client.Rows, dense [][]float32) error {
	for _, w := range wanted {
		if err := r.fetch(ctx, version, w); err != nil {
			return err
		}
		at, values := r.at[w.Table], r.values[w.Table]
		for i, k := range w.Keys {
			from := at[k]
			copy(w.Values[i*w.Width:(i+1)*w.Width], values[from:from+w.Width])
		}
	}
	if dense == nil {
		return nil
	}
	return r.of.Pull(ctx, version, nil, dense)
}

// fetch gets the rows that are not there yet.
func (r *Rows) fetch(ctx context.Context, version uint64, w client.Rows) error {
	at := r.at[w.Table]
	var missing []shard.Key
	for _, k := range w.Keys {
		if _, ok := at[k]; !ok {
			missing = append(missing, k)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	missing = slices.Compact(missing)
	w.Keys, w.Values = missing, make([]float32, len(missing)*w.Width)
	if err := r.of.Pull(ctx, version, []client.Rows{w}, nil); err != nil {
		return err
	}
	for i, k := range missing {
		at[k] = len(r.values[w.Table]) + i*w.Width
	}
	r.values[w.Table] = append(r.values[w.Table], w.Values...)
	return nil
}
