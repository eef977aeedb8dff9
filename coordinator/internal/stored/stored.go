// Package stored reaches the checkpoints and models that a coordinator knows by their locations.
package stored

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// With opens a location for the time of a call.
func With(ctx context.Context, location string, f func(checkpoint.Bucket) error) error {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return err
	}
	return errors.Join(f(b), b.Close())
}

// CheckLocation wants a location that means the same in every process.
func CheckLocation(location string) error {
	if !strings.Contains(location, "://") && !filepath.IsAbs(location) {
		return fmt.Errorf("%s is a relative path, which means another place in every process", location)
	}
	return checkpoint.CheckLocation(location)
}
