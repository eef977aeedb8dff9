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

// tempDirs are the temporary folders of a command.
type tempDirs []string

func (t *tempDirs) add() (string, error) {
	dir, err := os.MkdirTemp("", "fathom-")
	if err == nil {
		*t = append(*t, dir)
	}
	return dir, err
}

func (t tempDirs) remove() (err error) {
	for _, dir := range t {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// spool replaces "-" (the standard input) and pipes among some files by temporary copies, because data are read more than
// once. The copies must be removed after an error, too.
func spool(ctx context.Context, a *app.App, files []string) (copies tempDirs, err error) {
	if first := slices.Index(files, "-"); first >= 0 && slices.Contains(files[first+1:], "-") {
		return nil, fault.Input(errors.New("- is given twice: the standard input can be read only once"))
	}
	for i, file := range files {
		name := filepath.Base(file)
		if file == "-" {
			name = "stdin"
		} else if info, err := os.Stat(file); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
			continue
		}
		dir, err := copies.add()
		if err == nil {
			files[i] = filepath.Join(dir, name)
			err = copyUntilDone(ctx, a, files[i], file)
		}
		if err != nil {
			return copies, fmt.Errorf("copy %s: %w", name, err)
		}
	}
	return copies, nil
}

// copyUntilDone returns when ctx ends, although reading a pipe cannot be interrupted.
func copyUntilDone(ctx context.Context, a *app.App, path, file string) error {
	to, err := os.Create(path)
	if err != nil {
		return err
	}
	copied := make(chan error, 1)
	go func() { copied <- copyInput(a, to, file) }()
	select {
	case err = <-copied:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return errors.Join(err, to.Close())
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
