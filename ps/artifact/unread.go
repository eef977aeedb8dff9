package artifact

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/internal/scratch"
)

// Keeper returns the bytes of a file, which must stay valid until its artifact is closed. fetch copies and verifies them.
type Keeper func(file File, fetch func(to io.Writer) error) ([]byte, error)

// OpenUnread is OpenAt for a caller that keeps the rows in a form of its own. It neither copies nor reads the tables, so they
// look empty except within WithLayers. Compact tables are an exception: they are opened in the memory that keep returns.
func OpenUnread(ctx context.Context, location string, keep Keeper) (*Artifact, error) {
	m, err := ManifestAt(ctx, location)
	if err != nil {
		return nil, err
	}
	a, dense := &Artifact{Manifest: m, dir: location, unread: true}, new(bytes.Buffer)
	if err = a.makeTables(); err == nil && m.Compact() {
		err = a.openCompact(func(_ *tableFile, f File) ([]byte, error) {
			return keep(f, func(to io.Writer) error { return fetchVerified(ctx, location, f, to) })
		})
	}
	for i := 0; i < len(m.Attached) && err == nil; i++ {
		m.AttachedAt, err = location, fetchVerified(ctx, location, m.Attached[i], io.Discard)
	}
	if err == nil {
		err = fetchVerified(ctx, location, m.Dense, dense)
	}
	if err == nil {
		a.dense, err = parseTensors(dense.Bytes(), m.Tensors)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open artifact %s: %w", location, err), a.Close())
	}
	return a, nil
}

func fetchVerified(ctx context.Context, location string, f File, to io.Writer) error {
	from, err := checkpoint.OpenAt(ctx, location, f.Name)
	if err != nil {
		return err
	}
	defer from.Close() // read only
	return f.compare(io.TeeReader(from, to))
}

// ScratchBytes is what WithLayers downloads.
func (a *Artifact) ScratchBytes(layers []Layer) (n int64) {
	for _, l := range layers {
		if strings.Contains(a.dir, "://") {
			n += bytesOf(l.Files())
		}
	}
	return n
}

// WithLayers calls scan while some layers of a table are open: its base for ScanBase, or its first ones for ScanChanges. If the
// artifact is unread, it verifies them, and downloads those at a URL into the folder temporary. It is not safe for concurrent use.
func (a *Artifact) WithLayers(ctx context.Context, at int, layers []Layer, temporary string, scan func() error) (err error) {
	if !a.unread || len(layers) == 0 {
		return scan()
	}
	dir := a.dir
	allowlist := scratch.AllowlistFor(ctx, dir)
	if strings.Contains(dir, "://") {
		dir = filepath.Join(temporary, NewestName) // no model has that name
		allowlist = nil
		if err := fetchLayers(ctx, a.dir, dir, layers); err != nil {
			return err
		}
	}
	empty := a.tables[at]
	var below *tableFile
	if layers[0] != a.Manifest.Tables[at].Base() {
		below = empty // it stands for the base
	}
	top := &tableFile{schema: empty.schema, precision: empty.precision}
	a.tables[at] = top
	defer func() { a.tables[at], err = empty, errors.Join(err, top.release()) }()
	if err := top.openLayers(allowlist, dir, layers, below, true); err != nil {
		return err
	}
	return scan()
}
