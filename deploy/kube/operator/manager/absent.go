//go:build nooperator

package manager

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/deploy/kube/operator"
)

// Run refuses.
func Run(context.Context, *operator.Operator, Options) error {
	return errors.New("this fathom was built without the operator: use the container image, or build it without the tag nooperator, as docs/install.md shows")
}
