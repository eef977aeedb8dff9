package parallel

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
)

func TestPiecesAreReadOneAtATimeUpToAnError(t *testing.T) {
	failure, read, taken := errors.New("the file is cut short"), 0, 0
	err := Ordered[int]{Threads: 5, Read: func(_ int, piece *int) error {
		*piece = read
		runtime.Gosched()
		read++
		if read > 40 {
			return failure
		}
		return nil
	}, Work: func(context.Context, int, int, *int) error { return nil }, Stages: []func(int, *int) error{func(i int, piece *int) error {
		if *piece == i {
			taken++
		}
		return nil
	}}}.Run(t.Context())
	if err != failure || read != 41 || taken != 40 {
		t.Errorf("%d pieces were read and %d taken, with the error %v", read, taken, err)
	}
}

// Pieces and stages fail at random places. The error, and what the last stage has seen, must be those of a plain loop.
func TestAnOrderedMapDoesWhatAPlainLoopDoes(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		n, threads, stages := r.IntN(60), 1+r.IntN(9), r.IntN(4)
		failures := make([][]error, n) // by piece: of the work, and of each stage
		var wantErr error
		var want, got []int
		for i := range failures {
			failures[i] = make([]error, 1+stages)
			for step := range failures[i] {
				if r.IntN(80) == 0 {
					failures[i][step] = fmt.Errorf("piece %d, step %d", i, step)
				}
				if wantErr == nil && step == stages && step > 0 {
					want = append(want, i)
				}
				if wantErr == nil {
					wantErr = failures[i][step]
				}
			}
		}
		seen := make([]int, stages)
		var all []func(int, *[2]int) error
		for stage := range stages {
			all = append(all, func(i int, result *[2]int) error {
				runtime.Gosched()
				if i != seen[stage] || *result != [2]int{i, stage} {
					t.Errorf("seed %d: stage %d got piece %d with %v after %d pieces", seed, stage, i, *result, seen[stage])
				}
				seen[stage]++
				result[1]++
				if stage == stages-1 {
					got = append(got, i)
				}
				return failures[i][1+stage]
			})
		}
		inUse := make([]atomic.Bool, threads)
		err := InOrder(t.Context(), n, threads, func(_ context.Context, thread, i int, result *[2]int) error {
			if inUse[thread].Swap(true) {
				t.Errorf("seed %d: thread %d has two pieces at once", seed, thread)
			}
			defer inUse[thread].Store(false)
			for range i * 7 % 5 {
				runtime.Gosched()
			}
			*result = [2]int{i, 0}
			return failures[i][0]
		}, all...)
		if err != wantErr || !slices.Equal(got, want) {
			t.Errorf("seed %d: got %v and the error %v, want %v and %v", seed, got, err, want, wantErr)
		}
	}
}

func TestAnOrderedMapLooksAheadByTwoPiecesForEachThread(t *testing.T) {
	const threads = 3
	var started atomic.Int64
	full := make(chan struct{})
	err := InOrder(t.Context(), 100, threads, func(_ context.Context, _, i int, _ *int) error {
		if started.Add(1) == 2*threads {
			close(full)
		}
		if i == 0 {
			<-full
		}
		return nil
	}, func(i int, _ *int) error {
		if ahead := started.Load() - int64(i); ahead > 2*threads {
			return fmt.Errorf("%d pieces are under way", ahead)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestAnErrorCancelsTheLaterPieces(t *testing.T) {
	waiting, failure := make(chan struct{}), errors.New("the first piece has failed")
	err := InOrder(t.Context(), 2, 2, func(ctx context.Context, _, i int, _ *int) error {
		if i == 0 {
			<-waiting
			return failure
		}
		close(waiting)
		<-ctx.Done()
		return ctx.Err()
	})
	if err != failure {
		t.Errorf("got %v", err)
	}
}

func TestCancellationEndsAnOrderedMap(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	err := InOrder(ctx, 1<<40, 4, func(context.Context, int, int, *int) error { return nil }, func(i int, _ *int) error {
		if i == 20 {
			cancel()
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestNestedMapsShareTheThreads(t *testing.T) {
	defer SetThreads(Threads())
	SetThreads(12)
	for pieces, want := range map[int]int{1: 12, 4: 3, 100: 1} {
		err := InOrder(t.Context(), pieces, Threads(), func(context.Context, int, int, *int) error {
			if got := Threads(); got != want {
				return fmt.Errorf("each of %d pieces has %d threads, want %d", pieces, got, want)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}
