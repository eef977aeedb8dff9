package artifact

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/shard"
)

// The file of a table of an incremental artifact has only the rows that have changed. The others are in the folders of
// earlier models beside it, which need not have their manifests any more.

// formatIncremental is the version of such artifacts.
const formatIncremental = 2

// layersMax bounds the layers of a table.
const layersMax = 128

// Layer is a file of rows that replace those of the layers behind it, with the keys that have left those, if any have.
type Layer struct {
	// Model is the folder that has the files; empty: the artifact's own.
	Model    string `json:"model,omitempty"`
	Rows     int64  `json:"rows"`
	File     File   `json:"file"`
	Gone     int64  `json:"gone,omitempty"`
	GoneFile File   `json:"gone_file,omitzero"`
}

// Files are those of the layer.
func (l Layer) Files() []File {
	if l.Gone == 0 {
		return []File{l.File}
	}
	return []File{l.File, l.GoneFile}
}

// layers are those of a table, newest first, also of one that is whole.
func (t Table) layers() []Layer {
	if len(t.Layers) == 0 {
		return []Layer{{Rows: t.Rows, File: t.File}}
	}
	return t.Layers
}

// Base is the oldest layer of a table, which is all of a table that is not incremental.
func (t Table) Base() Layer {
	all := t.layers()
	return all[len(all)-1]
}

// Incremental reports whether the artifact needs files of earlier ones.
func (m *Manifest) Incremental() bool {
	return slices.ContainsFunc(m.Tables, func(t Table) bool { return len(t.Layers) > 0 })
}

func (t Table) checkLayers() error {
	if n := len(t.Layers); n == 1 || n > layersMax || n > 0 && (t.Layers[0].Model != "" || t.Layers[0].File != t.File || t.Base().Gone != 0) {
		return damaged("table %q has %d layers, or they do not fit it", t.Schema.Name, n)
	}
	for i, l := range t.Layers {
		if i > 0 && checkName(l.Model) != nil || l.Rows < 0 || l.Gone < 0 || slices.ContainsFunc(l.Files(), func(f File) bool { return !f.named() }) {
			return damaged("table %q has a layer of %d rows in file %q of model %q", t.Schema.Name, l.Rows, l.File.Name, l.Model)
		}
	}
	return nil
}

func sameFilesOf(x, y Layer) bool { return x.File == y.File && x.GoneFile == y.GoneFile }

// Over returns how many layers the table has above all those of another; ok is false unless it builds on that one.
func (t Table) Over(other Table) (n int, ok bool) {
	n = len(t.layers()) - len(other.layers())
	return n, n >= 0 && slices.EqualFunc(t.layers()[n:], other.layers(), sameFilesOf)
}

// holding returns the open file of an artifact, which may be nil, that has these layers; nil: it has none.
func (a *Artifact) holding(layers []Layer) *tableFile {
	if a == nil {
		return nil
	}
	for i, t := range a.tables {
		own := a.Manifest.Tables[i].layers()
		for ; len(own) > len(layers); own = own[1:] {
			t = t.below
		}
		if slices.EqualFunc(own, layers, sameFilesOf) {
			return t
		}
	}
	return nil
}

// unshared returns the layers of a table down to those that an artifact, which may be nil, has open, and that file.
func (t Table) unshared(other *Artifact) ([]Layer, *tableFile) {
	layers := t.layers()
	for i := 1; i < len(layers); i++ {
		if shared := other.holding(layers[i:]); shared != nil {
			return layers[:i], shared
		}
	}
	return layers, nil
}

// dirFrom returns the folder of a layer, given that of the artifact.
func (l Layer) dirFrom(own string) string {
	if l.Model == "" {
		return own
	}
	return filepath.Join(own, "..", l.Model)
}

// openLayers opens and checks the files of layers, of which top is the first. Below them comes shared, unless that is nil.
func (top *tableFile) openLayers(allowlist *bucket.Allowlist, dir string, layers []Layer, shared *tableFile, lazily bool) error {
	t := top
	for i, l := range layers {
		at := l.dirFrom(dir)
		if i > 0 {
			t.below = &tableFile{schema: t.schema, precision: t.precision}
			t = t.below
		}
		err := t.open(allowlist, at, l, lazily)
		if l.Model != "" && errors.Is(err, fs.ErrNotExist) {
			return errNoBase(l)
		} else if err != nil {
			return err
		}
		if l.Gone > 0 {
			if t.gone, err = readKeys(allowlist, at, TableChanges{Gone: l.Gone, GoneFile: l.GoneFile}); err != nil {
				return err
			}
		}
	}
	if t.below = shared; shared != nil {
		shared.sharers.Add(1)
	}
	return nil
}

func errNoBase(l Layer) error {
	return damaged("it is incremental, and needs %s/%s beside its own folder: to take a model out of its store, use fathom export --model STORE/MODEL --out DIR", l.Model, l.File.Name)
}

// release closes the layers that no other artifact has.
func (t *tableFile) release() (err error) {
	for ; t != nil && t.sharers.Add(-1) < 0; t = t.below {
		err = errors.Join(err, t.close())
	}
	return err
}

// lookUp is find through all layers.
func (t *tableFile) lookUp(keys []shard.Key, found func(n int, row storedRow), absent func(n int)) error {
	if t.below == nil {
		return t.find(keys, found, absent)
	}
	var rest []shard.Key
	var places []int
	err := t.find(keys, found, func(n int) {
		if _, gone := slices.BinarySearch(t.gone, keys[n]); gone {
			absent(n)
		} else {
			rest, places = append(rest, keys[n]), append(places, n)
		}
	})
	if err != nil {
		return err
	}
	return t.below.lookUp(rest, func(n int, row storedRow) { found(places[n], row) }, func(n int) { absent(places[n]) })
}
