package finish

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Damage returns what is wrong with each of some models of a store, by name. The error is about reaching the store.
func (x *Exporter) Damage(ctx context.Context, models string, of ...*artifact.Entry) (found map[string]error, err error) {
	var files []checkpoint.Base
	for _, e := range of {
		files = append(files, e.Files()...)
	}
	bad, err := x.Verifier.Damaged(ctx, models, files)
	found = map[string]error{}
	for _, e := range of {
		if e.Manifest == nil {
			found[e.Name] = errors.New("its manifest is damaged or missing")
		}
		for _, f := range e.Files() {
			if bad[f] != nil {
				found[e.Name] = fmt.Errorf("%s has changed or is missing", f.Name)
			}
		}
	}
	return found, err
}

// Broken reports whether a store's model of a name is damaged or incomplete.
func (x *Exporter) Broken(ctx context.Context, models, name string) (bool, error) {
	m, err := artifact.ManifestAt(ctx, checkpoint.Join(models, name))
	if errors.Is(err, artifact.ErrDamaged) || errors.Is(err, artifact.ErrNone) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	found, err := x.Damage(ctx, models, &artifact.Entry{Name: name, Manifest: m})
	return len(found) > 0, err
}

// hashAt is the hash of the artifact at a location; "" when there is none.
func hashAt(ctx context.Context, location string) (hash string, err error) {
	err = checkpoint.With(ctx, location, func(b checkpoint.Bucket) error {
		names, err := b.List(ctx, "")
		if slices.Contains(names, artifact.ManifestName) {
			m, err := checkpoint.ReadSource(ctx, b)
			if err != nil {
				return err
			}
			hash = m.StateHash
		}
		return err
	})
	return hash, err
}
