package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/internal/scratch"
)

// Bucket holds files by names that are relative paths with slashes.
type Bucket interface {
	// Create writes a file. It is there whole and durably when Create returns nil,
	// and not at all, or as it was before, when it returns an error.
	Create(ctx context.Context, name string, write func(io.Writer) error) error
	// Open reads a file; the error wraps fs.ErrNotExist when there is none.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the names of all files below a folder ("" is all), ascending.
	List(ctx context.Context, folder string) ([]string, error)
	// Delete removes a file; one that is not there is no error.
	Delete(ctx context.Context, name string) error
}

// Open opens the bucket at a path or URL. A path or file:// is a directory of
// this machine, or one that all machines mount; s3://, gs:// and azblob:// are folders
// of object stores, as package bucket reads and reaches them.
func Open(ctx context.Context, location string) (Bucket, error) {
	l, err := parse(location)
	if err != nil {
		return nil, err
	}
	if err := scratch.AllowlistFor(ctx, l.Name()).Check(l, false); err != nil {
		return nil, err
	}
	if l.Scheme == "file" {
		return directory(filepath.FromSlash(l.Path)), nil
	}
	return openObject(ctx, l)
}

// With calls f with the bucket at a location.
func With(ctx context.Context, location string, f func(Bucket) error) error {
	b, err := Open(ctx, location)
	if err != nil {
		return err
	}
	return f(b)
}

// OpenAt is Bucket.Open for the bucket at a location.
func OpenAt(ctx context.Context, location, name string) (io.ReadCloser, error) {
	b, err := Open(ctx, location)
	if err != nil {
		return nil, err
	}
	return b.Open(ctx, name)
}

// Modified returns when a file below a location was last written.
func Modified(ctx context.Context, location, name string) (time.Time, error) {
	b, err := Open(ctx, location)
	if err != nil {
		return time.Time{}, err
	}
	if o, ok := b.(object); ok {
		found, err := o.store.Stat(ctx, o.prefix+name)
		return found.Modified, err
	}
	info, err := os.Stat(filepath.Join(string(b.(directory)), name))
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func parse(location string) (bucket.Location, error) {
	if location == "" {
		return bucket.Location{}, errors.New("no directory or URL of checkpoints is given")
	}
	l, err := bucket.Parse(location)
	if err != nil {
		return l, fmt.Errorf("location of checkpoints: %w", err)
	}
	return l, nil
}

// CheckLocation reports what is wrong with a location, without opening it. One with a
// password in it is, because others read where checkpoints lie. The error shows none.
func CheckLocation(location string) error {
	_, err := parse(location)
	return err
}

// cutSettings parts a URL from what follows its path.
func cutSettings(location string) (rest, settings string) {
	l, err := bucket.Parse(location)
	if err != nil || l.Bucket == "" {
		return location, ""
	}
	return l.Name(), strings.TrimPrefix(l.String(), l.Name())
}

// Join returns the location of something below a location.
func Join(location, name string) string {
	if !bucket.IsURL(location) {
		return filepath.Join(location, filepath.FromSlash(name))
	}
	rest, settings := cutSettings(location)
	return strings.TrimRight(rest, "/") + "/" + name + settings
}

// Split undoes Join by n elements: the location above, and the name below it.
func Split(location string, n int) (above, name string) {
	rest, settings := cutSettings(location)
	rest = strings.TrimRight(filepath.ToSlash(rest), "/")
	for range n {
		i := strings.LastIndex(rest, "/")
		if i < 0 {
			rest, name = ".", path.Join(rest, name)
			continue
		}
		name = path.Join(rest[i+1:], name)
		rest = rest[:max(i, 1)]
	}
	return rest + settings, name
}

// ReadFile returns the contents of a file at a location. If there is no such file, the error is fs.ErrNotExist.
func ReadFile(ctx context.Context, location, name string) ([]byte, error) {
	r, err := OpenAt(ctx, location, name)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(r)
	return text, errors.Join(err, r.Close())
}

// WriteFile is Bucket.Create for a file whose content is at hand.
func WriteFile(ctx context.Context, b Bucket, name string, content []byte) error {
	return b.Create(ctx, name, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// WriteFileAt is WriteFile for the bucket at a location.
func WriteFileAt(ctx context.Context, location, name string, content []byte) error {
	return With(ctx, location, func(b Bucket) error { return WriteFile(ctx, b, name, content) })
}
