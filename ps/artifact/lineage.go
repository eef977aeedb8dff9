package artifact

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A model that continues from a withdrawn one has its data, and is withdrawn with it. A publisher completes its model and then
// looks for withdrawals, and a rollback writes its withdrawal and then looks for models. So one of the two always sees the other.

// Entry is a complete model of a store.
type Entry struct {
	Name string
	// Manifest is nil if it cannot be read.
	Manifest *Manifest
	// Parent is the model that it continues from, or nil if the store does not have that.
	Parent *Entry
	// Instead is its replacement if it is withdrawn.
	Instead string
	Line    Line
	// Staged says that it has never been current.
	Staged bool
}

// Lineage has the models of a store, the oldest first.
type Lineage []*Entry

// ReadLineage reads the manifests and the withdrawals of a store.
func ReadLineage(ctx context.Context, place string) (all Lineage, err error) {
	names, files, err := listModels(ctx, place)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		e := &Entry{Name: name, Line: Line{Store: place}, Staged: slices.Contains(files, name+"/"+stagedName)}
		text, err := readSmall(ctx, place, name+"/"+ManifestName, manifestMax)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted meanwhile
		}
		if err == nil {
			e.Instead, err = Replacement(ctx, place, name)
		}
		if err == nil && slices.Contains(files, name+"/"+lineName) {
			e.Line, err = LineOf(ctx, place, name)
		}
		if err != nil {
			return nil, err
		}
		var of struct {
			Spec struct {
				From struct {
					Hash string `json:"state_hash"`
				}
			}
		}
		// A damaged model or an ensemble has no known parent.
		if m, err := parseManifest(text); err == nil && json.Unmarshal(m.Job, &of) == nil {
			// Two followers with the same job train equal models, and each continues from its own.
			own := slices.DeleteFunc(slices.Clone(all), func(other *Entry) bool { return other.Line != e.Line })
			e.Manifest, e.Parent = m, cmp.Or(own.WithHash(of.Spec.From.Hash), all.WithHash(of.Spec.From.Hash))
		}
		all = append(all, e)
	}
	return all, nil
}

// Named returns a model, or nil.
func (l Lineage) Named(name string) *Entry {
	if i := slices.IndexFunc(l, func(e *Entry) bool { return e.Name == name }); i >= 0 {
		return l[i]
	}
	return nil
}

// WithHash returns the latest model with a state hash, rather one that is not withdrawn, or nil.
func (l Lineage) WithHash(hash string) (found *Entry) {
	for _, e := range l {
		if hash != "" && e.Manifest != nil && e.Manifest.StateHash == hash && (found == nil || found.Instead != "" || e.Instead == "") {
			found = e
		}
	}
	return found
}

// Withdrawn returns the oldest withdrawn one of a model and its ancestors. Both may be nil.
func (e *Entry) Withdrawn() (oldest *Entry) {
	for ; e != nil; e = e.Parent {
		if e.Instead != "" {
			oldest = e
		}
	}
	return oldest
}

// Descends reports whether a model, which may be nil, is the named one or continues from it.
func (e *Entry) Descends(from string) bool {
	return e != nil && (e.Name == from || e.Parent.Descends(from))
}

// Files returns all that the model needs besides its manifest, by their paths below the store.
func (e *Entry) Files() (all []checkpoint.Base) {
	if e.Manifest == nil {
		return nil
	}
	add := func(model string, files []File) {
		for _, f := range files {
			all = append(all, checkpoint.Base{Name: model + "/" + f.Name, Bytes: f.Bytes, SHA256: f.SHA256})
		}
	}
	add(e.Name, e.Manifest.files())
	for _, t := range e.Manifest.Tables {
		for _, l := range t.layers()[1:] {
			add(l.Model, l.Files())
		}
	}
	return all
}

// withdrawDescendants withdraws the models that continue from a withdrawn one.
func withdrawDescendants(ctx context.Context, place, name, instead string) error {
	all, err := ReadLineage(ctx, place)
	if errors.Is(err, fs.ErrPermission) {
		return nil // a server may not list. It withdraws only the current model, and publishers look for themselves.
	}
	for _, e := range slices.Backward(all) {
		if err == nil && e.Instead == "" && e.Descends(name) && !all.Named(instead).Descends(e.Name) {
			err = checkpoint.WriteFileAt(ctx, place, WithdrawnDir+"/"+e.Name, []byte(instead+"\n"))
		}
	}
	return err
}
