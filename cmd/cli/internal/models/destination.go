package models

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/newfile"
)

// writeOut lets write fill the output and flush it. A file appears under its name only if that succeeds.
func writeOut(ctx context.Context, a *app.App, path string, write func(*bufio.Writer) error) error {
	if path == "" || path == "-" {
		return write(bufio.NewWriter(app.AsText(a.Out)))
	}
	if bucket.IsURL(path) {
		return upload(ctx, path, write)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // /dev/null, a pipe
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return fault.Input(err)
		}
		return errors.Join(write(bufio.NewWriter(app.AsText(f))), f.Close())
	}
	f, err := newfile.Create(filepath.Dir(path), ".predict-")
	if err != nil {
		return fault.Input(fmt.Errorf("write predictions: %w", err))
	}
	if err := errors.Join(write(bufio.NewWriter(f)), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), path)
}

// upload is writeOut for an object.
func upload(ctx context.Context, url string, write func(*bufio.Writer) error) error {
	l, err := bucket.Parse(url)
	if err == nil && (l.Path == "" || strings.HasSuffix(l.Path, "/")) {
		err = errors.New("name an object, not a folder")
	}
	if err != nil {
		return fault.Input(fmt.Errorf("--out %s: %w", bucket.Redact(url), err))
	}
	store, err := bucket.Connect(ctx, l, slog.Default())
	if err != nil {
		return err
	}
	const partBytes = 16 << 20
	var failed error // the store would put the object's name before it
	err = store.Write(ctx, l.Path, partBytes, func(object io.Writer) error {
		failed = write(bufio.NewWriter(object))
		return failed
	})
	return cmp.Or(failed, err)
}
