package probe

import (
	"context"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/worker/internal/numbering"
	"github.com/fathom-train/fathom/worker/network"
)

// Rows keeps the rows of a model that were asked for: the same records are scored many times. It answers for keys in any
// order, and to several goroutines at once. Their pulls from one table of the model never overlap.
type Rows struct {
	of     network.Weights
	tables []keptRows
}

// keptRows has the keys that have been read of a table, and their rows in that order.
type keptRows struct {
	mu     sync.RWMutex
	keys   numbering.Keys
	values []float32
}

// NewRows keeps the rows of a model with so many tables.
func NewRows(of network.Weights, tables int) *Rows {
	return &Rows{of: of, tables: make([]keptRows, tables)}
}

// Forget frees the rows that have been read. They are read again when they are needed.
func (r *Rows) Forget() {
	for i := range r.tables {
		t := &r.tables[i]
		t.mu.Lock()
		t.keys, t.values = numbering.Keys{}, nil
		t.mu.Unlock()
	}
}

// Pull implements network.Weights.
func (r *Rows) Pull(ctx context.Context, version uint64, wanted []client.Rows, dense [][]float32) error {
	for _, w := range wanted {
		t := &r.tables[w.Table]
		if missing := t.copyKept(w); len(missing) > 0 {
			if err := t.fetch(ctx, r.of, version, w, missing); err != nil {
				return err
			}
		}
	}
	if dense == nil {
		return nil
	}
	return r.of.Pull(ctx, version, nil, dense)
}

// copyKept fills in the rows that are there, and returns the places of the others.
func (t *keptRows) copyKept(w client.Rows) (missing []int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	numbers := make([]int32, len(w.Keys))
	for i, k := range w.Keys { // in a loop of their own, the cache misses of several look-ups overlap
		numbers[i] = t.keys.Find(k)
	}
	for i, number := range numbers {
		if number < 0 {
			missing = append(missing, i)
		} else {
			copy(w.Values[i*w.Width:(i+1)*w.Width], t.values[int(number)*w.Width:])
		}
	}
	return missing
}

// fetch fills in the rows at some places, and keeps them.
func (t *keptRows) fetch(ctx context.Context, from network.Weights, version uint64, w client.Rows, places []int) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	read := w
	read.Keys = nil
	for _, i := range places {
		if t.keys.Find(w.Keys[i]) < 0 { // else another goroutine has fetched it meanwhile
			read.Keys = append(read.Keys, w.Keys[i])
		}
	}
	if err := t.add(ctx, from, version, read); err != nil {
		return err
	}
	for _, i := range places {
		copy(w.Values[i*w.Width:(i+1)*w.Width], t.values[int(t.keys.Find(w.Keys[i]))*w.Width:])
	}
	return nil
}

// add reads the rows of new keys, which it sorts. mu is held.
func (t *keptRows) add(ctx context.Context, from network.Weights, version uint64, w client.Rows) error {
	if len(w.Keys) == 0 {
		return nil
	}
	slices.Sort(w.Keys)
	w.Keys = slices.Compact(w.Keys)
	values, floats := t.values, len(w.Keys)*w.Width
	if len(values)+floats > cap(values) { // append would copy a large table many times
		values = slices.Grow(values, max(floats, len(values)))
	}
	w.Values = values[len(values) : len(values)+floats]
	clear(w.Values)
	if err := from.Pull(ctx, version, []client.Rows{w}, nil); err != nil {
		return err
	}
	for _, k := range w.Keys {
		t.keys.Add(k)
	}
	t.values = values[:len(values)+floats]
	return nil
}
