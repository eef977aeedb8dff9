//go:build nooperator

package manager

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/cmd/internal/platform/operator"
)

// Run refuses.
func Run(context.Context, *operator.Operator, Options) error {
	return errors.New("this fathom was built with the tag nooperator: build it without")
}
