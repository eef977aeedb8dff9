package publish

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
)

// Withdrawn reports whether a model has been rolled back in its store.
func (*Publisher) Withdrawn(ctx context.Context, models, name string) (bool, error) {
	instead, err := export.Replacement(ctx, models, name)
	return instead != "", err
}

// successor is the model of a job that is to become a store's current one.
type successor struct {
	// hash is its own, and from that of the model that it continues, or "".
	hash, from string
	began      time.Time
}

// check returns coordinator.HeldBack unless the model may replace the current one. was is its name if it has been published already,
// and another job has continued from it.
func (s successor) check(ctx context.Context, models, current string) (was string, err error) {
	all, err := export.ReadLineage(ctx, models)
	if err != nil {
		return "", err
	}
	labels, err := export.Labels(ctx, models)
	if err != nil {
		return "", err
	}
	now, parent, own := all.Named(current), all.WithHash(s.from), all.WithHash(s.hash)
	if gone := parent.Withdrawn(); gone != nil {
		return "", coordinator.HeldBack{"it continues from model " + gone.Name + ", which is withdrawn"}
	}
	if now == nil || now.Manifest != nil && (now.Manifest.StateHash == s.from || now.Manifest.StateHash == s.hash) {
		return "", nil
	}
	at, err := export.PublishedAt(ctx, checkpoint.Join(models, current))
	switch overtaken := at.After(s.began); {
	case err != nil:
		return "", err
	case own != nil && overtaken && now.Descends(own.Name):
		return own.Name, nil
	case parent != nil && !slices.Contains(slices.Collect(maps.Values(labels)), parent.Name):
		return "", coordinator.HeldBack{"it continues from model " + parent.Name + ", and would lose the data of the current model " + current + ": train it again from the store"}
	case overtaken:
		return "", coordinator.HeldBack{"another job has published model " + current + " since this one began: train it again"}
	}
	return "", nil
}

// discard withdraws what was exported of a job's model if that is held back, so that no rollback leads to it.
func (s successor) discard(ctx context.Context, models string, why error) error {
	if !errors.As(why, new(coordinator.HeldBack)) {
		return nil
	}
	current, err := (&export.Pointer{Store: models, Label: export.NewestName}).Model(ctx)
	if err != nil {
		return err
	}
	all, err := export.ReadLineage(ctx, models)
	if own := all.WithHash(s.hash); own != nil && own.Instead == "" && !all.Named(current).Descends(own.Name) {
		return export.Withdraw(ctx, models, own.Name, current)
	}
	return err
}

// withdrawLater withdraws the models after the one that a follower has gone back to, so that no later rollback or
// label leads to them.
func withdrawLater(ctx context.Context, models, name string) error {
	all, err := export.Models(ctx, models)
	if err != nil {
		return err
	}
	for _, later := range all {
		if export.CompareModels(models, later, name) <= 0 {
			continue
		}
		if err := export.Withdraw(ctx, models, later, name); err != nil {
			return err
		}
	}
	return nil
}

// unkept returns the numbered models to delete when the newest keep ones stay. Models in use stay as well. Withdrawn
// ones are counted separately, so that they never displace a good one.
func unkept(ctx context.Context, models string, keep int) (old []string, err error) {
	all, err := numbers(ctx, models)
	if err != nil {
		return nil, err
	}
	pinned, err := export.Pinned(ctx, models)
	if err != nil {
		return nil, err
	}
	var good, withdrawn int
	for _, n := range slices.Backward(all) {
		name := modelName(n)
		instead, err := export.Replacement(ctx, models, name)
		if err != nil {
			return nil, err
		}
		if (good >= keep || instead != "" && withdrawn >= keep) && !slices.Contains(pinned, name) {
			old = append(old, name)
		}
		if instead == "" {
			good++
		} else {
			withdrawn++
		}
	}
	slices.Reverse(old)
	return old, nil
}
