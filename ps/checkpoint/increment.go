package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// An incremental file has only the rows that have changed since a file of an earlier checkpoint below the same base
// directory. It needs that file and its bases, but not the earlier checkpoint's manifest.

// basesMax is how many bases a file has at most.
const basesMax = 64

// Base is a file of an earlier checkpoint that an incremental file builds on.
type Base struct {
	// Name is its path below the base directory.
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

func (f File) checkBases() error {
	if len(f.Bases) > basesMax {
		return fmt.Errorf("shard %d has %d bases, at most %d are allowed", f.Shard, len(f.Bases), basesMax)
	}
	for _, b := range f.Bases {
		if !fs.ValidPath(b.Name) || strings.Count(b.Name, "/") != 2 {
			return fmt.Errorf("shard %d has a base in a file %q", f.Shard, b.Name)
		}
	}
	return nil
}

// Incremental reports whether the checkpoint needs files of earlier ones.
func (m *Manifest) Incremental() bool {
	return slices.ContainsFunc(m.Files, func(f File) bool { return len(f.Bases) > 0 })
}

// Extensible reports whether the next checkpoint may be incremental to this one. A full one is due when the chain is
// long, or its increments have half the size of the files that it began with.
func (m *Manifest) Extensible() bool {
	var full, increments int64
	for _, f := range m.Files {
		if len(f.Bases) == basesMax {
			return false
		}
		all := f.chain("")
		full += all[len(all)-1].Bytes
		for _, b := range all[:len(all)-1] {
			increments += b.Bytes
		}
	}
	return 2*increments < full
}

// chain lists the file, which is in a folder, and its bases.
func (f File) chain(folder string) []Base {
	return append([]Base{{Name: path.Join(folder, f.Name), Bytes: f.Bytes, SHA256: f.SHA256}}, f.Bases...)
}

// BasesOf returns the bases of a file with the changes to this checkpoint's file of the same keys and the state hash since.
func (m *Manifest) BasesOf(f File, since string) ([]Base, error) {
	for _, own := range m.Files {
		if own.Lo == f.Lo && own.Hi == f.Hi && own.Hash == since {
			return own.chain(m.Name()), nil
		}
	}
	return nil, fmt.Errorf("shard %d has the changes to the state hash %s, which no file of checkpoint %s has", f.Shard, since, m.Name())
}

// ReadChain opens a shard's file of the checkpoint that is the bucket's root, and its bases, as OpenFile does. read gets them
// newest first.
func ReadChain(ctx context.Context, b Bucket, f File, read func(files []io.Reader) error) (err error) {
	var files []io.Reader
	for i, link := range f.chain("") {
		if i == 1 {
			if b, err = baseDirectory(b); err != nil {
				return err
			}
		}
		r, openErr := OpenFile(ctx, b, File{Name: link.Name, Bytes: link.Bytes, SHA256: link.SHA256})
		if i > 0 && errors.Is(openErr, fs.ErrNotExist) {
			return damaged(link.Name, "it is gone, and this checkpoint is incremental to it: copy such a checkpoint together with the folders of its bases")
		}
		if openErr != nil {
			return openErr
		}
		defer func() { err = errors.Join(err, r.Close()) }()
		files = append(files, r)
	}
	return read(files)
}

// baseDirectory is the bucket two folders above that of a checkpoint.
func baseDirectory(b Bucket) (Bucket, error) {
	switch b := b.(type) {
	case directory:
		return directory(filepath.Join(string(b), "..", "..")), nil
	case object:
		if folders := strings.SplitAfter(b.prefix, "/"); len(folders) > 2 {
			b.prefix = strings.Join(folders[:len(folders)-3], "")
			return b, nil
		}
	}
	return nil, errors.New("the checkpoint is incremental, and does not lie in a folder <job>-<run>/<step> beside its bases")
}

// Retire is Delete for folders below a base directory that may have incremental checkpoints: it leaves the files that
// the remaining checkpoints build on. Those go with the last checkpoint that needs them.
func Retire(ctx context.Context, b Bucket, folders ...string) error {
	all, err := List(ctx, b)
	if err != nil {
		return err
	}
	retired := func(name string) bool {
		return slices.ContainsFunc(folders, func(f string) bool { return name == f || strings.HasPrefix(name, f+"/") })
	}
	needed, remains := map[string]bool{}, map[string]bool{}
	var freed []string
	for _, e := range all {
		remains[e.Name] = e.Pinned || !retired(e.Name)
		if e.Manifest == nil {
			continue
		}
		for _, f := range e.Manifest.Files {
			for _, base := range f.Bases {
				if remains[e.Name] {
					needed[base.Name], needed[path.Dir(base.Name)], needed[path.Dir(path.Dir(base.Name))] = true, true, true
				} else {
					freed = append(freed, base.Name)
				}
			}
		}
	}
	// These go first: after an interruption only the manifests tell which they are.
	for _, name := range slices.Compact(slices.Sorted(slices.Values(freed))) {
		if needed[name] || remains[path.Dir(name)] || retired(name) {
			continue
		}
		if err := b.Delete(ctx, name); err != nil {
			return err
		}
	}
	for _, folder := range folders {
		if needed[folder] {
			err = errors.Join(err, DeleteExcept(ctx, b, folder, func(name string) bool { return needed[name] }))
		} else {
			err = errors.Join(err, Delete(ctx, b, folder))
		}
	}
	return err
}
