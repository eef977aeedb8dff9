// Package ctxtime has the time.Sleep that a context can interrupt, which the standard library lacks.
package ctxtime

import (
	"context"
	"time"
)

// Sleep waits for the duration d and returns true, or returns false as soon as ctx ends.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
