// Package scratch knows the folders into which a process fetches and exports models. They are its own, so no job's allowlist applies.
package scratch

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
)

// AllowlistFor returns the allowlist of a context, unless a path is in such a folder.
func AllowlistFor(ctx context.Context, path string) *bucket.Allowlist {
	for _, own := range []string{"fathom-artifact-", "fathom-changes-", "fathom-model-"} {
		if strings.HasPrefix(filepath.Clean(path), filepath.Join(os.TempDir(), own)) {
			return nil
		}
	}
	return bucket.AllowlistOf(ctx)
}
