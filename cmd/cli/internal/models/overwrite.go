package models

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// checkOut refuses an --out that would replace one of the command's inputs, or a file of a model. d are the data that the
// command reads, and more are its further files, globs or folders.
func checkOut(ctx context.Context, a *app.App, out string, d job.Data, more ...string) error {
	info, err := os.Stat(out)
	if out == "-" || !bucket.IsURL(out) && (err != nil || !info.Mode().IsRegular()) {
		return nil // nothing is replaced
	}
	d.Test = slices.Concat(d.Test, more)
	if readsFrom(a, info) || discovery.HasFile(ctx, d, out) {
		return fault.Input(fmt.Errorf("--out %s is one of the inputs, which the output would replace: name another file", bucket.Redact(out)))
	}
	if !bucket.IsURL(out) && inModel(ctx, out) {
		return fault.Input(fmt.Errorf("--out %s is a file of a model, which the output would destroy: name another file", out))
	}
	return nil
}

// readsFrom reports whether the standard input is redirected from a file.
func readsFrom(a *app.App, file os.FileInfo) bool {
	stdin, ok := a.In.(*os.File)
	if !ok {
		return false
	}
	info, err := stdin.Stat()
	return err == nil && os.SameFile(info, file)
}

// inModel reports whether a file belongs to the artifact in its directory, if there is one.
func inModel(ctx context.Context, path string) bool {
	dir, name := checkpoint.Split(path, 1)
	m, err := artifact.ManifestAt(ctx, dir)
	return err == nil && m.HasFile(name)
}
