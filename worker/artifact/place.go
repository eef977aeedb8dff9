package artifact

import (
	"cmp"
	"context"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
)

// CheckpointsDir is where a working directory or a place of models has its checkpoints, unless the job says otherwise.
const CheckpointsDir = "checkpoints"

// Newest returns the current model of a store, or the labelled one for STORE/LABEL: its checkpoint if the store has
// that, else its artifact. It returns "" if the location is not a store.
func Newest(ctx context.Context, place string) (string, error) {
	p, err := export.PointerAt(ctx, place)
	if err != nil || p == nil {
		return "", nil // what is wrong shows when it is taken for something else
	}
	model, err := export.Locate(ctx, place)
	if err != nil {
		return "", err
	}
	hash, err := hashAt(ctx, model)
	if err != nil {
		return "", err
	}
	of, err := CheckpointOf(ctx, p.Store, hash)
	return cmp.Or(of, model), err
}

// hashAt reads the hash of the artifact at a location.
func hashAt(ctx context.Context, location string) (hash string, err error) {
	if e, _ := export.EnsembleAt(ctx, location); e != nil { // what is wrong shows below
		return e.StateHash, nil
	}
	err = WithBucket(ctx, location, func(b checkpoint.Bucket) error {
		m, err := checkpoint.ReadSource(ctx, b)
		if err == nil {
			hash = m.StateHash
		}
		return err
	})
	return hash, err
}

// CheckpointOf finds the checkpoint of a model in a working directory or at a place of models; "" when there is none.
func CheckpointOf(ctx context.Context, place, hash string) (of string, err error) {
	all := checkpoint.Join(place, CheckpointsDir)
	err = WithBucket(ctx, all, func(b checkpoint.Bucket) error {
		entries, err := checkpoint.List(ctx, b)
		for _, e := range entries {
			if e.Manifest != nil && e.Manifest.StateHash == hash {
				of = checkpoint.Join(all, e.Name)
			}
		}
		return err
	})
	return of, err
}
