// Package newfile makes files and directories under names that are free, to be renamed
// when they are whole. Who may read them is up to the umask, as for every file of a
// program: os.CreateTemp lets the owner alone, and a chmod later would ignore the umask.
package newfile

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// triesMax bounds the search for a free name; the first one is free unless somebody
// makes them all.
const triesMax = 100

// Create makes a file in dir, to be written and read, whose name begins with prefix.
func Create(dir, prefix string) (f *os.File, err error) {
	_, err = free(dir, prefix, func(path string) error {
		f, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666)
		return err
	})
	return f, err
}

// Mkdir makes a directory in dir whose name begins with prefix.
func Mkdir(dir, prefix string) (path string, err error) {
	return free(dir, prefix, func(path string) error { return os.Mkdir(path, 0o777) })
}

func free(dir, prefix string, create func(path string) error) (path string, err error) {
	for range triesMax {
		path = filepath.Join(dir, fmt.Sprintf("%s%016x", prefix, rand.Uint64()))
		if err = create(path); !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return path, err
}

// Scratch makes a file without a name in dir, or for "" in the temporary directory. It is gone once it is closed or its process has ended.
func Scratch(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, "fathom-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
