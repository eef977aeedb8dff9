package artifact

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// Increment is FromCheckpoint for Write, which then writes an incremental artifact from the checkpoint's own files,
// without reading their bases. The artifact belongs beside the one in the folder name, whose manifest is since. The
// error is ErrOtherModel unless all files have the changes to that model.
func Increment(ctx context.Context, b checkpoint.Bucket, m *checkpoint.Manifest, about About, name string, since *Manifest) (Source, error) {
	inc := &increment{stored: newStored(b, m), name: name, since: since,
		rows: make([]int64, len(since.Tables)), gone: make([][]shard.Key, len(since.Tables))}
	var hashes [][16]byte
	for i, f := range inc.files {
		if len(f.Bases) == 0 {
			return nil, ErrOtherModel
		}
		err := inc.alone(ctx, i, func(_ io.Reader, c *fsm.CheckpointReader) error {
			h := c.Header
			hash, err := hex.DecodeString(h.Increment.Since)
			if err != nil || len(hash) != 16 || len(h.Schema.Tables) != len(since.Tables) {
				return ErrOtherModel
			}
			hashes, inc.head = append(hashes, [16]byte(hash)), trained(Head{Version: h.Version, Schema: h.Schema})
			for at, n := range h.Increment.Rows {
				inc.rows[at] += n
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if fmt.Sprintf("%x", fsm.SumHashes(hashes...)) != since.StateHash {
		return nil, ErrOtherModel
	}
	for at, t := range since.Tables {
		if !sameRows(t.Schema, inc.head.Schema.Tables[at]) || since.PrecisionOf(at) != about.PrecisionOf(at) || len(t.Layers) == layersMax {
			return nil, ErrOtherModel
		}
	}
	return inc, nil
}

// sameRows reports whether the rows of one table can stand in another.
func sameRows(a, b table.Schema) bool {
	return a.Name == b.Name && slices.EqualFunc(a.Columns, b.Columns, func(a, b table.Column) bool { return a.Name == b.Name && a.Width == b.Width })
}

// increment is a Source of the rows that have changed.
type increment struct {
	*stored
	head  Head
	name  string
	since *Manifest
	// By table: the rows that it has in all, and the keys that have left it.
	rows []int64
	gone [][]shard.Key
}

func (inc *increment) Head(context.Context) (Head, error) { return inc.head, nil }

func (inc *increment) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	return inc.alone(ctx, i, func(r io.Reader, c *fsm.CheckpointReader) error {
		gone := func(at int, keys []shard.Key) { inc.gone[at] = append(inc.gone[at], keys...) }
		if err := c.Changes(rows, gone, func(t fsm.DenseTensor, w []float32) error { return dense(t.ID, w) }); err != nil {
			return err
		}
		return checkpoint.AtEnd(r)
	})
}

// layer makes the table whose changed rows were written one with all its layers.
func (inc *increment) layer(dir string, at int, t *Table, precision string) (err error) {
	own := Layer{Rows: t.Rows, File: t.File}
	if gone := slices.Compact(slices.Sorted(slices.Values(inc.gone[at]))); len(gone) > 0 {
		if own.GoneFile, err = writeKeys(dir, t.Schema, gone); err != nil {
			return err
		}
		own.Gone = int64(len(gone))
	}
	t.Layers = append([]Layer{own}, inc.since.Tables[at].layers()...)
	t.Layers[1].Model = inc.name
	t.Rows = inc.rows[at]
	t.Parameters, t.Bytes = t.Rows*int64(t.Schema.Width()), t.Rows*rowBytes(t.Schema, precision)
	return nil
}

// Remove deletes a model of a store, but for the files that the remaining models build on. Those go with the last
// model that needs them.
func Remove(ctx context.Context, place, name string) (err error) {
	names, err := Models(ctx, place)
	if err != nil {
		return err
	}
	b, err := checkpoint.Open(ctx, place)
	if err != nil {
		return err
	}
	needed := map[string]bool{}
	var freed []string
	for _, model := range names {
		m, err := ManifestAt(ctx, checkpoint.Join(place, model))
		if errors.Is(err, ErrDamaged) || errors.Is(err, ErrNone) {
			continue // nobody can open it
		} else if err != nil {
			return err
		}
		for _, file := range m.baseFiles() {
			if model == name {
				freed = append(freed, file)
			} else {
				needed[file], needed[path.Dir(file)] = true, true
			}
		}
	}
	// These go first: after an interruption only the manifest tells which they are.
	for _, file := range freed {
		if !needed[file] && !slices.Contains(names, path.Dir(file)) {
			if err := b.Delete(ctx, file); err != nil {
				return err
			}
		}
	}
	if !needed[name] {
		return checkpoint.Delete(ctx, b, name)
	}
	return checkpoint.DeleteExcept(ctx, b, name, func(file string) bool { return needed[file] })
}

// baseFiles are the paths, below the store, of the files of earlier models that the artifact needs.
func (m *Manifest) baseFiles() (paths []string) {
	for _, t := range m.Tables {
		for _, l := range t.layers()[1:] {
			for _, f := range l.Files() {
				paths = append(paths, l.Model+"/"+f.Name)
			}
		}
	}
	return paths
}
