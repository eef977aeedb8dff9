package train

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
)

// processFolder matches the folders that the processes of a local cluster have in DataDir. Users call their own folders "data"
// too, so nothing else in it is touched.
var processFolder = regexp.MustCompile(`^(etcd|ps-[0-9]+)$`)

// processFolders returns the names of the processes' folders in a directory, which need not exist.
func processFolders(data string) (names []string, err error) {
	entries, err := os.ReadDir(data)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if processFolder.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// RemoveClusterData deletes the state of the local cluster in a working directory.
func RemoveClusterData(dir string) error { return removeProcessFolders(filepath.Join(dir, DataDir)) }

// removeProcessFolders also removes their directory, if nothing else is in it.
func removeProcessFolders(data string) error {
	names, err := processFolders(data)
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(data, name)))
	}
	_ = syscall.Rmdir(data) // it fails if the directory has other files, or is a link
	return err
}

// setAside moves the state of the local cluster in a working directory to asideDir, in place of an earlier state.
func setAside(dir string) error {
	data, aside := filepath.Join(dir, DataDir), filepath.Join(dir, asideDir)
	names, err := processFolders(data)
	if len(names) == 0 || err != nil {
		return err
	}
	err = errors.Join(removeProcessFolders(aside), os.MkdirAll(aside, 0o755))
	for _, name := range names {
		if err == nil {
			err = os.Rename(filepath.Join(data, name), filepath.Join(aside, name))
		}
	}
	if err != nil {
		return fmt.Errorf("set the servers' data aside: %w", err)
	}
	return nil
}
