package checkpoint

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/fathom-train/fathom/ps/bucket"
)

// updateAttempts bounds how often Update begins again because somebody else was faster.
const updateAttempts = 10

// Update changes a small file without undoing what another process does to it at the same time. change reads what it needs
// and may call write once. In an object store that write is conditional, and change is called again if the file was replaced
// meanwhile. A directory is locked instead, until the new file can be read: whoever acts on it need not wait for the disk.
func Update(ctx context.Context, location, name string, change func(write func(text []byte) error) error) error {
	return update(ctx, location, name, change, false)
}

// UpdateApart is Update for a file whose changes are slow. It has a lock of its own, so that changes of other files need not wait.
// All writers of a file must use the same of the two functions.
func UpdateApart(ctx context.Context, location, name string, change func(write func(text []byte) error) error) error {
	return update(ctx, location, name, change, true)
}

func update(ctx context.Context, location, name string, change func(func([]byte) error) error, apart bool) error {
	b, err := Open(ctx, location)
	if err != nil {
		return err
	}
	o, remote := b.(object)
	if !remote {
		unlock, err := b.(directory).lock(ctx, name, apart)
		if err != nil {
			return err
		}
		defer unlock()
		return change(func(text []byte) error {
			return b.(directory).create(ctx, name, func(w io.Writer) error { _, err := w.Write(text); return err }, unlock)
		})
	}
	for attempt := 1; ; attempt++ {
		was, err := o.store.Stat(ctx, o.prefix+name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // S3 may answer that for a missing file
			return err
		}
		err = change(func(text []byte) error { return o.store.Replace(ctx, o.prefix+name, was.Version, text) })
		if !errors.Is(err, bucket.ErrChanged) || attempt == updateAttempts {
			return err
		}
	}
}
