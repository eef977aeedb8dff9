// Package artifacttest helps tests to set up model stores.
package artifacttest

import (
	"context"

	"github.com/fathom-train/fathom/ps/artifact"
)

// SetNewest moves the pointer of a store to the named model.
func SetNewest(ctx context.Context, store, name string) error {
	return artifact.MoveNewest(ctx, store, func(string) (string, error) { return name, nil })
}
