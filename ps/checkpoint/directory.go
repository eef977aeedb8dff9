package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/internal/durable"
	"github.com/fathom-train/fathom/ps/internal/scratch"
	"github.com/fathom-train/fathom/ps/newfile"
)

// directory is a bucket in the file system. It is not the library's, which
// neither syncs files nor directories: a manifest could survive a power cut that
// its shards do not.
type directory string

func (d directory) path(name string) (string, error) {
	if !filepath.IsLocal(filepath.FromSlash(name)) {
		return "", fmt.Errorf("%q is not the name of a file in %s", name, string(d))
	}
	return filepath.Join(string(d), filepath.FromSlash(name)), nil
}

// writable is path for a file that is written or deleted. Neither follows a link of that name, so only its folder is checked.
func (d directory) writable(ctx context.Context, name string) (string, error) {
	path, err := d.path(name)
	if err != nil {
		return "", err
	}
	return path, scratch.AllowlistFor(ctx, path).Check(bucket.Location{Scheme: "file", Path: filepath.Dir(path)}, true)
}

// Intercept makes each call to a directory. A simulation replaces it, before any call, to delay calls or to let them fail.
var Intercept = func(path string, writes bool, do func() error) error { return do() }

// temporary marks files that are being written.
const temporary = ".tmp-"

func (d directory) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	return d.create(ctx, name, write, func() {})
}

// create is Create, and calls visible as soon as others can read the file.
func (d directory) create(ctx context.Context, name string, write func(io.Writer) error, visible func()) (err error) {
	path, err := d.writable(ctx, name)
	if err != nil {
		return err
	}
	if err := makeDirs(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := newfile.Create(filepath.Dir(path), temporary)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			f.Close()           // the first error says it all
			os.Remove(f.Name()) // likewise
			err = fmt.Errorf("write %s: %w", path, err)
		}
	}()
	stream := newfile.NewStream(f)
	if err := write(stream); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := stream.Flush(); err != nil {
		return err
	}
	return durable.Publish(f, path, func(rename func() error) error {
		if err := Intercept(path, true, rename); err != nil {
			return err
		}
		visible()
		return nil
	})
}

func makeDirs(dir string) error {
	if err := durable.MakeDirs(dir); err != nil {
		return fmt.Errorf("make directory of checkpoints: %w", err)
	}
	return nil
}

func (d directory) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	path, err := d.path(name)
	if err != nil {
		return nil, err
	}
	var f io.ReadCloser
	err = Intercept(path, false, func() (err error) {
		f, err = scratch.AllowlistFor(ctx, path).Open(path)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// List follows links to folders elsewhere, such as another volume.
func (d directory) List(ctx context.Context, folder string) ([]string, error) {
	return d.list(ctx, folder, true)
}

// list returns the files below a folder, which may itself be a link. A link below it counts as a file, unless follow is
// set and it leads to a folder whose files are not listed otherwise.
func (d directory) list(ctx context.Context, folder string, follow bool) (names []string, err error) {
	root := string(d)
	if folder != "" {
		if root, err = d.path(folder); err != nil {
			return nil, err
		}
	}
	var walked []string // the real paths of the folders, with a separator at their end
	var walk func(at, name string) error
	walk = func(at, name string) error {
		at, err := filepath.EvalSymlinks(at)
		if err == nil {
			at, err = filepath.Abs(at)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted meanwhile, or not begun
		} else if err != nil {
			return err
		}
		inside := strings.TrimSuffix(at, string(filepath.Separator)) + string(filepath.Separator)
		if slices.ContainsFunc(walked, func(w string) bool { return strings.HasPrefix(inside, w) || strings.HasPrefix(w, inside) }) {
			names = append(names, name)
			return nil
		}
		walked = append(walked, inside)
		return filepath.WalkDir(at, func(p string, e fs.DirEntry, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist):
				return nil // likewise
			case err != nil:
				return err
			case e.IsDir(), strings.HasPrefix(e.Name(), lockPrefix):
				return ctx.Err()
			}
			name := path.Join(name, filepath.ToSlash(strings.TrimPrefix(p, strings.TrimSuffix(inside, string(filepath.Separator)))))
			name = strings.TrimPrefix(name, "/")
			if follow && e.Type() == fs.ModeSymlink && scratch.AllowlistFor(ctx, p).Check(bucket.Location{Scheme: "file", Path: p}, false) == nil {
				if info, err := os.Stat(p); err == nil && info.IsDir() {
					return walk(p, name)
				}
			}
			names = append(names, name)
			return nil
		})
	}
	if err := Intercept(root, false, func() error { return walk(root, folder) }); err != nil {
		return nil, fmt.Errorf("list %s: %w", root, err)
	}
	slices.Sort(names)
	return names, nil
}

// isLink reports whether a name is that of a symbolic link.
func (d directory) isLink(name string) bool {
	path, err := d.path(name)
	if err == nil {
		_, err = os.Readlink(path)
	}
	return err == nil
}

func (d directory) Delete(ctx context.Context, name string) error {
	path, err := d.writable(ctx, name)
	if err != nil {
		return err
	}
	if err := Intercept(path, true, func() error { return os.Remove(path) }); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("delete: %w", err)
	}
	// Folders that are empty now go as well; Rmdir fails on the others, and on links to folders.
	for at := filepath.Dir(path); len(at) > len(d) && strings.HasPrefix(at, string(d)); at = filepath.Dir(at) {
		if syscall.Rmdir(at) != nil {
			break
		}
	}
	return nil
}
