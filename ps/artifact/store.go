package artifact

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/internal/scratch"
)

// Store copies the artifact in a directory to a location, such as a URL. Its manifest comes last: without
// one there is no artifact.
func Store(ctx context.Context, dir, location string) (err error) {
	m, err := ReadManifest(dir)
	if err != nil {
		return err
	}
	return checkpoint.With(ctx, location, func(b checkpoint.Bucket) error { return storeFiles(ctx, b, dir, m.files(), ManifestName) })
}

// Link gives the files of the artifact in a directory further names in another one, which must not exist and is there
// whole or not at all. On another file system they are copied.
func Link(dir, to string) error {
	m, err := ReadManifest(dir)
	if err != nil {
		return err
	}
	return inOneStep(to, func(temporary string) error {
		for _, f := range m.files() {
			if os.Link(filepath.Join(dir, f.Name), filepath.Join(temporary, f.Name)) == nil {
				continue
			}
			if err := copyFile(temporary, dir, f); err != nil {
				return err
			}
		}
		return m.writeTo(temporary)
	})
}

// storeFiles copies files, and the manifest that names them behind them.
func storeFiles(ctx context.Context, b checkpoint.Bucket, dir string, files []File, manifest string) error {
	for _, f := range append(files, File{Name: manifest}) {
		if err := storeFile(ctx, b, dir, f.Name); err != nil {
			return err
		}
	}
	return nil
}

func storeFile(ctx context.Context, b checkpoint.Bucket, dir, name string) (err error) {
	from, err := scratch.AllowlistFor(ctx, dir).Open(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	info, err := from.Stat()
	if err != nil {
		return err
	}
	return checkpoint.CreateSized(ctx, b, name, uint64(info.Size()), func(w io.Writer) error {
		_, err := io.Copy(w, from)
		return err
	})
}
