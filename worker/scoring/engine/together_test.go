package engine_test

import (
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// TestSmallRequestsAreScoredTogether: requests that wait at the same time get the bits that each gets alone,
// and one whose client has left disturbs nobody.
func TestSmallRequestsAreScoredTogether(t *testing.T) {
	t.Parallel()
	const requests, values, leaves = 100, 50, 7
	m := open(t, untrainedJob(t, 5, "{name: deepfm, embedding_dim: 4, hidden: [16, 8]}"), values)
	var current engine.Current
	if err := current.Set(m); err != nil {
		t.Fatal(err)
	}
	defer current.Set(nil)
	score := func(ctx context.Context, i int) ([]float32, error) {
		r := current.Request()
		defer r.Close()
		r.N = 1 + i%3
		for column := range 5 {
			for n := range r.N {
				// Some values were never met, and some requests have several in a record.
				all := []request.Value{request.Int(int64((i*7 + column*n) % (values + 5))), request.Int(int64(i))}
				if err := r.AddList(column, all[:1+i%2], nil); err != nil {
					return nil, err
				}
			}
		}
		scores, err := r.Score(ctx)
		return slices.Clone(scores), err
	}
	free := m.Busy()
	var together [requests][]float32
	var errs [requests]error
	var all sync.WaitGroup
	left, leave := context.WithCancel(t.Context())
	for i := range requests {
		ctx := t.Context()
		if i == leaves {
			ctx = left
		}
		all.Go(func() { together[i], errs[i] = score(ctx, i) })
	}
	for m.Waiting() < requests {
		runtime.Gosched()
	}
	leave()
	for m.Waiting() == requests {
		runtime.Gosched()
	}
	free()
	all.Wait()
	for i := range requests {
		if i == leaves {
			if !errors.Is(errs[i], context.Canceled) {
				t.Errorf("who has left gets %v, %v", together[i], errs[i])
			}
			continue
		}
		alone, err := score(t.Context(), i)
		if err != nil || errs[i] != nil {
			t.Fatal(err, errs[i])
		}
		if !slices.EqualFunc(alone, together[i], func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }) {
			t.Errorf("request %d has %v alone and %v with others", i, alone, together[i])
		}
	}
	if n := m.Waiting(); n != 0 {
		t.Errorf("%d wait still", n)
	}
}
