package artifact

import (
	"cmp"
	"context"
	"io"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Read calls use with the file at a location. Instead of its end, a file that differs from its checksum gives an error.
func (f File) Read(ctx context.Context, location string, use func(io.Reader) error) error {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return err
	}
	r, err := checkpoint.OpenFile(ctx, b, checkpoint.File{Name: f.Name, Bytes: f.Bytes, SHA256: f.SHA256})
	if err != nil {
		return err
	}
	defer r.Close() // read only
	return use(r)
}

// attach copies the Attached files from a location to a directory.
func (a *About) attach(ctx context.Context, dir, from string) error {
	for _, file := range a.Attached {
		_, err := createWith(dir, file.Name, func(to io.Writer) error {
			return file.Read(ctx, from, func(r io.Reader) error {
				_, err := io.Copy(to, r)
				return err
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// openAttached compares the Attached files with their checksums. With lazily, that is left to those who read them, as Load does.
func (a *Artifact) openAttached(lazily bool) error {
	for _, file := range a.Manifest.Attached {
		a.Manifest.AttachedAt = a.dir
		if lazily {
			continue
		}
		f, err := verify(a.allowlist, a.dir, file)
		if err != nil {
			return err
		}
		f.Close() // read only
	}
	return nil
}

// Load reads an Attached file into memory outside the Go heap, until free is called. One that the artifact lacks is empty.
func (a *About) Load(ctx context.Context, name string) (content []byte, free func() error, err error) {
	free = func() error { return unmap(content) }
	for _, file := range a.Attached {
		if file.Name != name {
			continue
		}
		if content, err = mapMemory(int(file.Bytes)); err == nil {
			err = file.Read(ctx, a.AttachedAt, func(r io.Reader) error {
				_, err := io.ReadFull(r, content)
				return cmp.Or(err, checkpoint.AtEnd(r))
			})
		}
	}
	return content, free, err
}
