package models

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
)

// spool replaces "-" (the standard input) and pipes among some files by temporary copies, because data are read more than
// once. remove deletes the copies, and must be called after an error, too.
func spool(ctx context.Context, a *app.App, files []string) (remove func() error, err error) {
	var dirs []string
	remove = func() (err error) {
		for _, dir := range dirs {
			err = errors.Join(err, os.RemoveAll(dir))
		}
		return err
	}
	if first := slices.Index(files, "-"); first >= 0 && slices.Contains(files[first+1:], "-") {
		return remove, fault.Input(errors.New("- is given twice: the standard input can be read only once"))
	}
	for i, file := range files {
		name := filepath.Base(file)
		if file == "-" {
			name = "stdin"
		} else if info, err := os.Stat(file); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
			continue
		}
		dir, err := os.MkdirTemp("", "fathom-")
		if err != nil {
			return remove, fmt.Errorf("copy %s: %w", name, err)
		}
		dirs, files[i] = append(dirs, dir), filepath.Join(dir, name)
		to, err := os.Create(files[i])
		if err != nil {
			return remove, fmt.Errorf("copy %s: %w", name, err)
		}
		copied := make(chan error, 1)
		go func() { copied <- copyInput(a, to, file) }() // reading a pipe cannot be interrupted
		select {
		case err = <-copied:
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err := errors.Join(err, to.Close()); err != nil {
			return remove, fmt.Errorf("copy %s: %w", name, err)
		}
	}
	return remove, nil
}

func copyInput(a *app.App, to io.Writer, file string) error {
	from := a.In
	if file != "-" {
		pipe, err := os.Open(file)
		if err != nil {
			return err
		}
		defer pipe.Close() // read only
		from = pipe
	}
	_, err := io.Copy(to, from)
	return err
}
