package probe

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/internal/numbering"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Rows keeps the rows of a model that were asked for: the same records are scored many times. It answers for keys in any
// order. It is for one goroutine.
type Rows struct {
	of trainer.Weights
	// By table: the keys that have been read, and their rows in that order.
	keys   []numbering.Keys
	values [][]float32
}

// NewRows keeps the rows of a model with so many tables.
func NewRows(of trainer.Weights, tables int) *Rows {
	return &Rows{of: of, keys: make([]numbering.Keys, tables), values: make([][]float32, tables)}
}

// Forget frees the rows that have been read. They are read again when they are needed.
func (r *Rows) Forget() { *r = *NewRows(r.of, len(r.keys)) }

// Pull implements trainer.Weights.
func (r *Rows) Pull(ctx context.Context, version uint64, wanted []client.Rows, dense [][]float32) error {
	for _, w := range wanted {
		numbers := make([]int32, len(w.Keys))
		if err := r.fetch(ctx, version, w, numbers); err != nil {
			return err
		}
		values := r.values[w.Table]
		for i, number := range numbers {
			if number < 0 {
				number = r.keys[w.Table].Find(w.Keys[i])
			}
			copy(w.Values[i*w.Width:(i+1)*w.Width], values[int(number)*w.Width:])
		}
	}
	if dense == nil {
		return nil
	}
	return r.of.Pull(ctx, version, nil, dense)
}

// fetch gets the rows that are not there yet. It fills in the numbers of the others, and -1 for these.
func (r *Rows) fetch(ctx context.Context, version uint64, w client.Rows, numbers []int32) error {
	known := &r.keys[w.Table]
	var missing []shard.Key
	for i, k := range w.Keys {
		numbers[i] = known.Find(k)
		if numbers[i] < 0 {
			missing = append(missing, k)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	w.Keys = slices.Compact(missing)
	values, floats := r.values[w.Table], len(w.Keys)*w.Width
	if len(values)+floats > cap(values) { // append would copy a large table many times
		values = slices.Grow(values, max(floats, len(values)))
	}
	w.Values = values[len(values) : len(values)+floats]
	clear(w.Values)
	if err := r.of.Pull(ctx, version, []client.Rows{w}, nil); err != nil {
		return err
	}
	for _, k := range w.Keys {
		known.Add(k)
	}
	r.values[w.Table] = values[:len(values)+floats]
	return nil
}
