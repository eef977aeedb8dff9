package probe

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
)

// askedOnce is a table whose rows follow from their keys. It has the keys that it was asked for.
type askedOnce map[shard.Key]bool

func (a askedOnce) Pull(_ context.Context, _ uint64, wanted []client.Rows, _ [][]float32) error {
	for _, w := range wanted {
		for i, k := range w.Keys {
			if a[k] || i > 0 && k <= w.Keys[i-1] {
				return fmt.Errorf("key %d is read again, or out of order", k)
			}
			a[k] = true
			w.Values[2*i], w.Values[2*i+1] = float32(k), -float32(k)
		}
	}
	return nil
}

func TestRowsAreReadOnceForAllGoroutines(t *testing.T) {
	rows := NewRows(askedOnce{}, 1)
	var all sync.WaitGroup
	for seed := range uint64(8) {
		all.Go(func() {
			r := rand.New(rand.NewPCG(seed, 0))
			for range 50 {
				w := client.Rows{Width: 2, Values: make([]float32, 200)}
				var want []float32
				for range 100 {
					k := shard.Key(r.IntN(20_000))
					w.Keys, want = append(w.Keys, k), append(want, float32(k), -float32(k))
				}
				if err := rows.Pull(t.Context(), 0, []client.Rows{w}, nil); err != nil || !slices.Equal(w.Values, want) {
					t.Errorf("the rows are wrong; the error is %v", err)
					return
				}
			}
		})
	}
	all.Wait()
}
