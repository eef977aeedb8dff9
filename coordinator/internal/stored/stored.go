// Package stored checks the locations of the checkpoints and models that a coordinator is told.
package stored

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// CheckLocation wants a location that means the same in every process.
func CheckLocation(location string) error {
	if !strings.Contains(location, "://") && !filepath.IsAbs(location) {
		return fmt.Errorf("%s is a relative path, which means another place in every process", location)
	}
	return checkpoint.CheckLocation(location)
}
