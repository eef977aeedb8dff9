package artifact

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/internal/events"
)

// Revived warns if the model at one location takes the place of another one, which has removed more users. Otherwise it is empty.
func Revived(ctx context.Context, from, to string) string {
	var abouts [2]events.About
	for i, location := range []string{from, to} {
		m, err := export.ManifestAt(ctx, location)
		if err != nil || len(m.Attached) == 0 { // a model is often left because it is damaged
			return ""
		}
		m.AttachedAt = location
		if abouts[i], err = events.LoadAbout(ctx, &m.About); err != nil {
			return fmt.Sprintf("it is not known whether the histories of removed users are served again: %v", err)
		}
	}
	return events.Revived(abouts[0], abouts[1])
}

// Changing makes a change to the store, and returns what Revived says about the current models before and after it.
func (s Store) Changing(ctx context.Context, change func() error) (warning string, err error) {
	before, unknown := s.current(ctx)
	if err := change(); err != nil || unknown != nil { // the change may be what repairs the store
		return "", err
	}
	after, err := s.current(ctx)
	if err != nil || after == before {
		return "", err
	}
	return Revived(ctx, checkpoint.Join(s.place, before), checkpoint.Join(s.place, after)), nil
}
