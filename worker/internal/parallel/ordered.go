package parallel

import (
	"context"

	"github.com/fathom-train/fathom/internal/ordered"
)

// InOrder runs an ordered.Map of n pieces: work computes them side by side, and each stage gets the results in their order.
func InOrder[R any](ctx context.Context, n, threads int, work func(ctx context.Context, thread, i int, result *R) error, stages ...func(i int, result *R) error) error {
	return ordered.Map[R]{Threads: min(threads, n), Read: ordered.Count[R](n), Work: work, Stages: stages}.Run(ctx)
}
