package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/internal/scratch"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/shard"
)

// OpenAt opens the artifact at a location: a directory, or a URL, from which it is copied to the
// temporary directory until it is closed.
func OpenAt(ctx context.Context, location string) (*Artifact, error) {
	return OpenSharing(ctx, location, nil)
}

// OpenSharing is OpenAt, except that an incremental artifact shares the layers that another one has open, and neither
// copies nor reads them. The other may be nil, and may be closed first.
func OpenSharing(ctx context.Context, location string, other *Artifact) (*Artifact, error) {
	return openAt(ctx, location, other, false)
}

// OpenLazily is OpenAt, except that it verifies the rows of large tables only when they are read. So Pull, Has and Scan may
// return ErrDamaged, and damage to rows that nobody reads goes unnoticed.
func OpenLazily(ctx context.Context, location string) (*Artifact, error) {
	return openAt(ctx, location, nil, true)
}

func openAt(ctx context.Context, location string, other *Artifact, lazily bool) (*Artifact, error) {
	if !strings.Contains(location, "://") {
		return open(scratch.AllowlistFor(ctx, location), location, other, lazily)
	}
	return openTemporary(other, lazily, func(dir string) error {
		if err := fetch(ctx, location, dir, other); err != nil {
			return fmt.Errorf("copy artifact %s: %w", location, err)
		}
		return nil
	})
}

// openTemporary opens the artifact that fill writes to a directory, which is there until it is closed. So are the
// folders that fill makes beside it.
func openTemporary(other *Artifact, lazily bool, fill func(dir string) error) (*Artifact, error) {
	temporary, remove, err := newfile.TempDir()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(temporary, NewestName) // no model has that name
	if err = os.Mkdir(dir, 0o700); err == nil {
		err = fill(dir)
	}
	var a *Artifact
	if err == nil {
		a, err = open(nil, dir, other, lazily)
	}
	if err != nil {
		return nil, errors.Join(err, remove())
	}
	a.removeCopy = remove
	return a, nil
}

// Unlink deletes the temporary copy of the artifact, if it is one, so that nothing is left of it when the process is
// killed. Rows can still be read.
func (a *Artifact) Unlink() error {
	if a.removeCopy == nil {
		return nil
	}
	return a.removeCopy()
}

// ManifestAt is ReadManifest for a directory or a URL.
func ManifestAt(ctx context.Context, location string) (*Manifest, error) {
	text, err := readSmall(ctx, location, ManifestName, manifestMax)
	if errors.Is(err, fs.ErrNotExist) {
		err = ErrNone
	}
	var m *Manifest
	if err == nil {
		m, err = parseManifest(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", location, err)
	}
	return m, nil
}

// fetch copies the manifest and the files that it names, except for the layers that another artifact has.
func fetch(ctx context.Context, location, dir string, other *Artifact) (err error) {
	b, err := checkpoint.Open(ctx, location)
	if err != nil {
		return err
	}
	if err := fetchFile(ctx, b, dir, ManifestName); err != nil {
		return err
	}
	m, err := ReadManifest(dir)
	if err != nil {
		return err
	}
	for _, t := range m.Tables {
		layers, _ := t.unshared(other)
		if err := fetchLayers(ctx, location, dir, layers[1:]); err != nil {
			return err
		}
	}
	return fetchFiles(ctx, b, dir, m.files())
}

// fetchLayers copies layers of the artifact at a location into dir, or into the folders beside it.
func fetchLayers(ctx context.Context, location, dir string, layers []Layer) error {
	for _, l := range layers {
		from := location
		if l.Model != "" {
			store, _ := checkpoint.Split(location, 1)
			from = checkpoint.Join(store, l.Model)
		}
		if err := os.MkdirAll(l.dirFrom(dir), 0o700); err != nil {
			return err
		}
		err := checkpoint.With(ctx, from, func(b checkpoint.Bucket) error { return fetchFiles(ctx, b, l.dirFrom(dir), l.Files()) })
		if l.Model != "" && errors.Is(err, fs.ErrNotExist) {
			return errNoBase(l)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func fetchFiles(ctx context.Context, b checkpoint.Bucket, dir string, files []File) error {
	for _, f := range files {
		if err := fetchFile(ctx, b, dir, f.Name); err != nil {
			return err
		}
	}
	return nil
}

func fetchFile(ctx context.Context, b checkpoint.Bucket, dir, name string) (err error) {
	from, err := b.Open(ctx, name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	to, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}

// Scan hands over the rows of a table, by ascending key, a record batch at a time. The arguments
// of f must not be kept.
func (a *Artifact) Scan(ctx context.Context, at int, f func(keys []shard.Key, weights []float32) error) error {
	if t := a.tables[at]; t.below != nil {
		return inBatches(t.schema.Width(), newCursor(t).each, func(keys []shard.Key, weights []float32) error {
			return cmp.Or(f(keys, weights), ctx.Err())
		})
	}
	return a.tables[at].scan(ctx, f)
}

// scan is Scan for one file.
func (t *tableFile) scan(ctx context.Context, f func(keys []shard.Key, weights []float32) error) error {
	if t.compact != nil {
		return ErrCompact
	}
	type batch struct {
		*rowBatch
		err error
	}
	var room [2]rowBatch
	next := make(chan batch, 1)
	read := func(i int) { // while f is at the one before
		t.mu.Lock()
		defer t.mu.Unlock()
		next <- batch{&room[i%2], t.read(i, &room[i%2])}
	}
	for i := range t.last {
		if i == 0 {
			read(0)
		}
		b := <-next
		more := i+1 < len(t.last)
		if more {
			go read(i + 1)
		}
		if b.err == nil {
			b.err = f(b.keys, b.values)
		}
		if err := errors.Join(b.err, ctx.Err()); err != nil {
			if more {
				<-next // the file may be closed now
			}
			return err
		}
	}
	return nil
}

// Dense returns the values of a dense tensor, which must not be changed.
func (a *Artifact) Dense(id int) []float32 { return a.dense[id] }

// Absent writes the weights of a key that has no row in a table.
func (a *Artifact) Absent(at int, dst []float32, k shard.Key) {
	t := a.tables[at]
	if t.compact != nil {
		t.compact.decode(dst, nil, bitReader{})
		return
	}
	t.absent.GatherAt(dst, []shard.Key{k}, t.updates)
}
