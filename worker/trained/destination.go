package trained

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/newfile"
)

// Destination is where an export goes: a directory, or a folder in a bucket, which gets a copy of a
// temporary directory.
type Destination struct {
	// Name is the directory or URL, for people. Dir is the directory to write, which does not exist yet.
	Name, Dir string
}

// To calls write with the destination at a location, where nothing may be yet.
func To(ctx context.Context, location string, write func(Destination) error) error {
	at, err := bucket.Parse(location)
	if err != nil {
		return fault.Input(err)
	}
	if at.Scheme == "file" {
		dir, err := filepath.Abs(at.Path)
		if err != nil {
			return err
		}
		return write(Destination{dir, dir})
	}
	err = checkpoint.With(ctx, location, func(b checkpoint.Bucket) error {
		names, err := b.List(ctx, "")
		if len(names) > 0 {
			return fault.Input(fmt.Errorf("%s: %w", at.Name(), artifact.ErrExists))
		}
		if err != nil {
			return err
		}
		return checkpoint.Try(ctx, b) // before the export, which may take long
	})
	if err != nil {
		return err
	}
	return InScratch(func(dir string) error { return write(Destination{location, dir}) })
}

// InScratch calls do with the name of a directory that does not exist yet, and is deleted afterwards.
func InScratch(do func(dir string) error) error {
	dir, remove, err := Scratch()
	if err != nil {
		return err
	}
	return errors.Join(do(dir), remove())
}

// Scratch returns the name of a directory that does not exist yet, and what deletes it.
func Scratch() (dir string, remove func() error, err error) {
	above, remove, err := newfile.TempDir()
	return filepath.Join(above, "artifact"), remove, err
}

// Deliver copies what was written to its bucket, if it has one. The file named last comes last: readers
// begin with it, and so never find a part of the export.
func (d Destination) Deliver(ctx context.Context, last string) error {
	if d.Name == d.Dir {
		return nil
	}
	return CopyFolder(ctx, d.Dir, d.Name, last)
}

// Local calls do with a directory that has the files at a location: itself, or a temporary copy of a bucket's folder.
func Local(ctx context.Context, location string, do func(dir string) error) error {
	if !bucket.IsURL(location) {
		return do(location)
	}
	return InScratch(func(dir string) error {
		if err := CopyFolder(ctx, location, dir, ""); err != nil {
			return err
		}
		return do(dir)
	})
}

// CopyFolder copies the files at one location to another, the file named last after all others.
func CopyFolder(ctx context.Context, from, to, last string) error {
	return checkpoint.With(ctx, from, func(source checkpoint.Bucket) error {
		names, err := source.List(ctx, "")
		if err != nil {
			return err
		}
		if len(names) == 0 {
			return fault.Input(fmt.Errorf("there is nothing at %s", from))
		}
		if i := slices.Index(names, last); i >= 0 {
			names = append(slices.Delete(names, i, i+1), last)
		}
		return checkpoint.With(ctx, to, func(target checkpoint.Bucket) error {
			for _, name := range names {
				if err := copyFile(ctx, source, target, name); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func copyFile(ctx context.Context, from, to checkpoint.Bucket, name string) error {
	r, err := from.Open(ctx, name)
	if err != nil {
		return err
	}
	defer r.Close()  // read only
	size := int64(0) // it decides the size of an upload's parts
	if f, ok := r.(*os.File); ok {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		size = info.Size()
	}
	return checkpoint.CreateSized(ctx, to, name, uint64(size), func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
}
