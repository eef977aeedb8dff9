package models

import (
	"bufio"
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

// destination opens the output. A file appears under its name only if done is called without an error.
func destination(ctx context.Context, a *app.App, path string) (to *bufio.Writer, done func(error) error, err error) {
	if path == "" || path == "-" {
		return bufio.NewWriter(app.AsText(a.Out)), func(error) error { return nil }, nil
	}
	if bucket.IsURL(path) {
		return upload(ctx, path)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // /dev/null, a pipe
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return nil, nil, fault.Input(err)
		}
		return bufio.NewWriter(app.AsText(f)), func(error) error { return f.Close() }, nil
	}
	f, err := newfile.Create(filepath.Dir(path), ".predict-")
	if err != nil {
		return nil, nil, fault.Input(fmt.Errorf("write predictions: %w", err))
	}
	return bufio.NewWriter(f), func(err error) error {
		if err = errors.Join(err, f.Close()); err == nil {
			return os.Rename(f.Name(), path)
		}
		return os.Remove(f.Name()) // the caller has the first error
	}, nil
}

// upload is destination for an object.
func upload(ctx context.Context, url string) (to *bufio.Writer, done func(error) error, err error) {
	l, err := bucket.Parse(url)
	if err == nil && (l.Path == "" || strings.HasSuffix(l.Path, "/")) {
		err = errors.New("name an object, not a folder")
	}
	if err != nil {
		return nil, nil, fault.Input(fmt.Errorf("--out %s: %w", bucket.Redact(url), err))
	}
	store, err := bucket.Connect(ctx, l, slog.Default())
	if err != nil {
		return nil, nil, err
	}
	const partBytes = 16 << 20
	r, w := io.Pipe()
	stored := make(chan error, 1)
	go func() {
		err := store.Write(ctx, l.Path, partBytes, func(object io.Writer) error { _, err := io.Copy(object, r); return err })
		r.CloseWithError(err)
		stored <- err
	}()
	return bufio.NewWriter(w), func(err error) error {
		w.CloseWithError(err)
		if failed := <-stored; err == nil {
			return failed
		}
		return nil // the caller has the first error
	}, nil
}
