package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A hand-over is a file that one process leaves in the cache for another. It is large and soon useless, so each new one deletes
// those whose writers have ended.

// handOverPrefix begins the name of its folder, and handOverName is the file in it.
const handOverPrefix, handOverName = "handed-", "blocks"

func handOverKey(name string) string { return handOverPrefix + key(handOverName, name, 0, "") }

// HandOver has a file of about the given size written under a name, unless it is there or the cache has no room for it.
func (f *Files) HandOver(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	d, err := f.folder(handOverKey(name))
	if err != nil {
		return err
	}
	folders, err := os.ReadDir(f.cache.dir)
	if err != nil {
		return err
	}
	for _, other := range folders {
		if dir := filepath.Join(f.cache.dir, other.Name()); strings.HasPrefix(other.Name(), handOverPrefix) && dir != d.dir && madeByCache(dir) {
			removeFolder(dir)
		}
	}
	made, err := d.make(ctx, handOverName, func() (*os.File, error) { return f.HandedOver(name) }, func(out *os.File) (string, error) {
		ok, err := f.cache.room(size)
		if err != nil {
			return "", err
		}
		if !ok {
			return "", ErrNoRoom
		}
		return handOverName, write(out)
	})
	if errors.Is(err, ErrNoRoom) {
		return nil
	}
	if err != nil {
		return err
	}
	return made.Close()
}

// HandedOver opens what HandOver has written under a name, and returns nil if that is not there.
func (f *Files) HandedOver(name string) (*os.File, error) {
	file, err := os.Open(filepath.Join(f.cache.dir, handOverKey(name), handOverName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return file, err
}
