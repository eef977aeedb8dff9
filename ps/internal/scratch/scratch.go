// Package scratch knows the folders into which a process fetches and exports models. They are its own, so no job's allowlist applies.
package scratch

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/newfile"
)

// AllowlistFor returns the allowlist of a context, unless a path is in such a folder.
func AllowlistFor(ctx context.Context, path string) *bucket.Allowlist {
	if strings.HasPrefix(filepath.Clean(path), filepath.Join(os.TempDir(), newfile.TempPrefix)) {
		return nil
	}
	return bucket.AllowlistOf(ctx)
}
