package trained

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// Revived warns if the model at one location takes the place of another one, which has removed more users. Otherwise it is empty.
func Revived(ctx context.Context, from, to string) string {
	var abouts [2]events.About
	for i, location := range []string{from, to} {
		f, err := attachedAt(ctx, location)
		if err != nil || len(f.Files) == 0 { // a model is often left because it is damaged
			return ""
		}
		if abouts[i], err = f.About(ctx); err != nil {
			return fmt.Sprintf("it is not known whether the histories of removed users are served again: %v", err)
		}
	}
	return events.Revived(abouts[0], abouts[1])
}

// Changing makes a change to the store, and returns what Revived says about the current models before and after it.
func (s Store) Changing(ctx context.Context, change func() error) (warning string, err error) {
	before, unknown := Current(ctx, s.place)
	if err := change(); err != nil || unknown != nil { // the change may be what repairs the store
		return "", err
	}
	after, err := Current(ctx, s.place)
	if err != nil || after == before {
		return "", err
	}
	return Revived(ctx, checkpoint.Join(s.place, before), checkpoint.Join(s.place, after)), nil
}

// removedFile is where a model store has the users whom any of its models has removed.
const removedFile = "removed.json"

// Removed returns the ascending keys of the users who are removed in all models of a store.
func Removed(ctx context.Context, store string) (users []uint64, err error) {
	text, err := checkpoint.ReadFile(ctx, store, removedFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if json.Unmarshal(text, &users) != nil || !slices.IsSorted(users) {
		return nil, fmt.Errorf("%s is damaged: restore it, or delete it, so that the next model writes it again", checkpoint.Join(store, removedFile))
	}
	return users, nil
}

// KeepRemovals adds those of a model to its store, where they outlast a rollback.
func KeepRemovals(ctx context.Context, store, name string) error {
	f, err := attachedAt(ctx, checkpoint.Join(store, name))
	if err != nil {
		return err
	}
	about, err := f.About(ctx)
	if err != nil || len(about.Removed) == 0 {
		return err
	}
	return checkpoint.Update(ctx, store, removedFile, func(write func([]byte) error) error {
		users, err := Removed(ctx, store)
		if err != nil {
			return err
		}
		users = append(users, about.Removed...)
		slices.Sort(users)
		text, err := json.Marshal(slices.Compact(users))
		if err != nil {
			return err
		}
		return write(text)
	})
}
