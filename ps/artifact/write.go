package artifact

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/internal/durable"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// Source is a trained model at one version, in shards.
type Source interface {
	// Head describes the model; its dense tensors are those of the first shard.
	Head(ctx context.Context) (Head, error)
	// Shards is the number of shards, which are ordered by their keys.
	Shards() int
	// Read hands over what a shard holds: rows by the place of their table in the
	// schema, one table after the other, in any order within a table; tensors whole.
	// The arguments must not be kept.
	Read(ctx context.Context, i int, rows func(table int, keys []shard.Key, weights []float32) error, dense func(id uint16, weights []float32) error) error
}

// Head is what all shards of a Source agree on.
type Head struct {
	Version uint64
	Schema  fsm.Schema
	Factors []table.Factor
	// Sorted says that Read hands over the rows of a table by ascending key.
	Sorted bool
	// Concurrent says that several shards may be read at the same time. It does not go with Sorted.
	Concurrent bool
}

// trained returns the head of a model whose training is over. Its tables are closed: a key without a
// row reads as zeros, as it did when the model was validated, unless there are common rows for such keys.
func trained(h Head) Head {
	h.Schema.Tables = slices.Clone(h.Schema.Tables)
	for i := range h.Schema.Tables {
		t := &h.Schema.Tables[i]
		t.Uses, t.State, t.Growth = false, "", optim.Growth{}
		t.Settling = table.Settling{}
		if t.Boost, t.Frequent = 0, 0; len(t.Common) == 0 {
			t.Closed, t.MinCount, t.ExpireSteps = true, 0, 0
		}
		t.Sketch = 0
	}
	return h
}

// sortMemory is half of the memory that an export has for sorting.
const sortMemory = 128 << 20

// Write writes the model of a source as an artifact to dir, which must not exist.
// It is there whole and durably when Write returns nil, and not at all otherwise.
// Besides the dense tensors it takes a bounded amount of memory.
func Write(ctx context.Context, dir string, about About, src Source) (*Manifest, error) {
	return write(ctx, dir, about, src, sortMemory)
}

func write(ctx context.Context, dir string, about About, src Source, memory int64) (*Manifest, error) {
	w := &writer{about: about, dense: make([][]float32, len(about.Tensors)), memory: memory}
	return w.create(ctx, dir, func() (*Manifest, error) { return w.write(ctx, src) })
}

// create makes the directory of an artifact in one step, with the attached files and those that fill writes.
func (w *writer) create(ctx context.Context, dir string, fill func() (*Manifest, error)) (m *Manifest, err error) {
	err = inOneStep(dir, func(temporary string) error {
		if err := w.about.attach(ctx, temporary, w.about.AttachedAt); err != nil {
			return err
		}
		w.dir = temporary
		m, err = fill()
		return errors.Join(err, w.close())
	})
	if err != nil {
		return nil, fmt.Errorf("write artifact %s: %w", dir, err)
	}
	return m, nil
}

// inOneStep makes a directory, which must not exist: fill writes its files to a temporary one,
// and dir is there whole and durably, or not at all.
func inOneStep(dir string, fill func(temporary string) error) (err error) {
	if err := free(dir); err != nil {
		return err
	}
	dir = filepath.Clean(dir)
	if err := durable.MakeDirs(filepath.Dir(dir)); err != nil {
		return err
	}
	// Beside its place, so that it can be moved there in one step.
	temporary, err := newfile.Mkdir(filepath.Dir(dir), "."+filepath.Base(dir)+".tmp-")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(temporary))
		}
	}()
	if err := fill(temporary); err != nil {
		return err
	}
	filled, err := os.Open(temporary)
	if err != nil {
		return err
	}
	return durable.Publish(filled, dir, func(rename func() error) error {
		if err := free(dir); err != nil {
			return err
		}
		return rename()
	})
}

// free refuses a place where something is.
func free(dir string) error {
	switch _, err := os.Lstat(dir); {
	case err == nil:
		return fmt.Errorf("%s: %w", dir, ErrExists)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// writer writes the files of an artifact.
type writer struct {
	dir    string
	about  About
	tables []*tableWriter
	dense  [][]float32
	int8   bool       // for dense
	memory int64      // as sortMemory
	mu     sync.Mutex // guards dense while shards are read
}

func (w *writer) write(ctx context.Context, src Source) (*Manifest, error) {
	head, err := src.Head(ctx)
	if err != nil {
		return nil, err
	}
	format, word := Format, "table"
	inc, _ := src.(*increment)
	if inc != nil && len(head.Schema.Tables) > 0 {
		format, word = formatIncremental, "changed" // so that no program takes the file for the table
	}
	for i, s := range head.Schema.Tables {
		if int(s.ID) != i {
			return nil, fmt.Errorf("table number %d has the id %d", i, s.ID)
		}
		t, err := newTableWriter(w.dir, word, s, w.about.PrecisionOf(i))
		if err != nil {
			return nil, err
		}
		w.tables = append(w.tables, t)
	}
	if err := w.readShards(ctx, src, head); err != nil {
		return nil, err
	}
	m := &Manifest{Format: format, About: w.about, KeyFunction: KeyFunction, Step: head.Version,
		Updates: head.Version - head.Schema.Base, Seed: head.Schema.Seed, Factors: head.Factors}
	if m.Tables, err = w.finishTables(inc); err != nil {
		return nil, err
	}
	if m.Dense, err = w.tensors(); err != nil {
		return nil, err
	}
	return m, m.writeTo(w.dir)
}

// finishTables ends their files side by side, because each waits for the disk. inc is nil unless the artifact is incremental.
func (w *writer) finishTables(inc *increment) ([]Table, error) {
	if len(w.tables) == 0 {
		return nil, nil // as a manifest without tables is written
	}
	return parallel.Map(len(w.tables), threadsMax, func(i int) (Table, error) {
		table, err := w.tables[i].finish()
		if err == nil && inc != nil {
			err = inc.layer(w.dir, i, &table, w.tables[i].precision)
		}
		return table, err
	})
}

// ascending writes rows that their shard has sorted.
func (w *writer) ascending(at int, keys []shard.Key, weights []float32) error {
	if at >= len(w.tables) {
		return damaged("rows of table number %d of %d", at, len(w.tables))
	}
	t := w.tables[at]
	width := t.schema.Width()
	if len(weights) != len(keys)*width {
		return damaged("%d weights of %d rows, want %d of each", len(weights), len(keys), width)
	}
	for i, k := range keys {
		if err := t.add(k, weights[i*width:][:width]); err != nil {
			return err
		}
	}
	return nil
}

// tensor takes a dense tensor. Those of no use in scoring, like the thresholds of
// a supernet, have no place in the artifact.
func (w *writer) tensor(id uint16, weights []float32) error {
	if int(id) >= len(w.dense) {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if t := w.about.Tensors[id]; len(weights) != t.Size() || w.dense[id] != nil {
		return damaged("dense tensor %q has %d elements or is there twice, want %d", t.Name, len(weights), t.Size())
	}
	w.dense[id] = slices.Clone(weights)
	return nil
}

func (w *writer) tensors() (File, error) {
	for i, v := range w.dense {
		if v == nil {
			return File{}, damaged("no shard has dense tensor %q", w.about.Tensors[i].Name)
		}
	}
	return createWith(w.dir, "dense.safetensors", func(to io.Writer) error { return writeTensors(to, w.about.Tensors, w.dense, w.int8) })
}

// writeTo writes the manifest, which is the last file of an artifact.
func (m *Manifest) writeTo(dir string) error {
	text, err := m.encode()
	if err != nil {
		return err
	}
	_, err = writeFile(dir, ManifestName, text)
	return err
}

// createWith writes a whole file, makes it durable and describes it.
func createWith(dir, name string, write func(io.Writer) error) (File, error) {
	f, err := createSummed(dir, name)
	if err != nil {
		return File{}, err
	}
	if err := write(f); err != nil {
		return File{}, errors.Join(err, f.Close())
	}
	return f.finish()
}

// writeFile is createWith for content that is at hand.
func writeFile(dir, name string, parts ...[]byte) (File, error) {
	return createWith(dir, name, func(to io.Writer) error {
		for _, part := range parts {
			if _, err := to.Write(part); err != nil {
				return err
			}
		}
		return nil
	})
}

// close lets go of what an error left open; the files that finish has closed
// already are none of it.
func (w *writer) close() error {
	for _, t := range w.tables {
		if err := closed(t.file); err != nil {
			return err
		}
	}
	return nil
}
