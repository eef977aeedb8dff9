package artifact

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
)

// The versions of artifacts whose tables are compact. The older one, with a file for each table, is only read.
const formatCompactFiles, formatCompact = 4, 5

// ErrCompact is the error of whatever needs the keys of a compact artifact.
var ErrCompact = errors.New("the model was fitted into a budget and no longer has whole keys, which this needs: " +
	"get the full model with fathom export --checkpoint RUN/checkpoints --serving-budget none --out DIR")

// Compact reports whether the tables are compact.
func (m *Manifest) Compact() bool { return m.Format >= formatCompactFiles }

// Bytes is the size of the manifest and of all files in the artifact's own folder that it names.
func (m *Manifest) Bytes() (int64, error) {
	text, err := m.encode()
	return int64(len(text)) + bytesOf(m.files()), err
}

// Compact returns a table of an artifact whose tables are compact, and otherwise nil.
func (a *Artifact) Compact(at int) *CompactTable { return a.tables[at].compact }

// CompactModel is the content of a compact artifact.
type CompactModel struct {
	// Manifest needs About, Step, Updates, Seed, KeyFunction, Budget and the Schema of each table. Write derives the rest.
	Manifest Manifest
	Tables   []*CompactTable
	Dense    [][]float32
	// Int8 stores the larger matrices of Dense in 8 bits: see RoundDense.
	Int8 bool
}

// CompactModel returns the content of the artifact, which is valid until Close. If it is not compact, each of the Tables is nil.
func (a *Artifact) CompactModel() CompactModel {
	c := CompactModel{Manifest: *a.Manifest, Dense: slices.Clone(a.dense), Int8: a.Manifest.DenseInt8}
	c.Manifest.Tables = slices.Clone(c.Manifest.Tables)
	for _, t := range a.tables {
		c.Tables = append(c.Tables, t.compact)
	}
	return c
}

// Write writes the artifact to dir, which must not exist.
func (c CompactModel) Write(dir string) (*Manifest, error) {
	w := &writer{about: c.Manifest.About, dense: c.Dense, int8: c.Int8}
	return w.create(context.Background(), dir, func() (*Manifest, error) { return c.write(w) })
}

func (c CompactModel) write(w *writer) (m *Manifest, err error) {
	b := c.Manifest.brief()
	if len(c.Tables) != len(b.Tables) || slices.Contains(c.Tables, nil) ||
		!slices.EqualFunc(b.Tensors, c.Dense, func(t Tensor, v []float32) bool { return t.Size() == len(v) }) {
		return nil, errors.New("the tables or tensors are not those of the manifest")
	}
	b.Format, b.Factors, b.DenseInt8 = formatCompact, nil, c.Int8
	var files [][]byte
	for i, t := range c.Tables {
		b.Tables[i].Rows, b.Tables[i].Bytes, files = t.Rows, t.Bytes(), append(files, t.file)
	}
	if len(files) > 0 {
		if b.TablesFile, err = writeFile(w.dir, "tables.bits", files...); err != nil {
			return nil, err
		}
	}
	if b.Dense, err = w.tensors(); err != nil {
		return nil, err
	}
	if m, err = b.expand(); err != nil {
		return nil, err
	}
	return m, m.writeTo(w.dir)
}

// openCompact opens the tables in the bytes that read returns for each file, given its first table.
func (a *Artifact) openCompact(read func(*tableFile, File) ([]byte, error)) (err error) {
	files := a.Manifest.files()[1:]
	var rest []byte // of the file that was read last
	for i, of := range a.Manifest.Tables {
		t := a.tables[i]
		if len(rest) == 0 {
			if rest, err = read(t, files[0]); err != nil {
				return err
			}
			files = files[1:]
		}
		t.compact, err = OpenCompact(rest[:of.Bytes], of.Schema.Width())
		if err == nil && t.compact.Rows != of.Rows {
			err = damaged("it has %d rows, the manifest says %d", t.compact.Rows, of.Rows)
		}
		if err != nil {
			return fmt.Errorf("table %q in %s: %w", of.Schema.Name, of.File.Name, err)
		}
		rest = rest[of.Bytes:]
	}
	return a.indexCompact()
}

// readWhole reads a file into the memory of a table. A server must not depend on a file that can be overwritten or lost.
func (a *Artifact) readWhole(t *tableFile, file File) ([]byte, error) {
	f, err := a.allowlist.Open(filepath.Join(a.dir, file.Name))
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	if info, err := f.Stat(); err != nil || info.Size() != file.Bytes {
		return nil, cmp.Or(err, file.compare(f))
	}
	if t.mapped, err = mapMemory(int(file.Bytes)); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(f, t.mapped); err != nil {
		return nil, err
	}
	return t.mapped, file.compare(bytes.NewReader(t.mapped))
}
