package publish

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/ps/artifact"
)

// Withdrawn reports whether a model has been rolled back in its store.
func (*Publisher) Withdrawn(ctx context.Context, models, name string) (bool, error) {
	instead, err := artifact.Replacement(ctx, models, name)
	return instead != "", err
}

// withdrawLater withdraws the models after the one that a follower has gone back to, so that no later rollback or
// label leads to them.
func withdrawLater(ctx context.Context, models, name string) error {
	all, err := artifact.Models(ctx, models)
	if err != nil {
		return err
	}
	for _, later := range all {
		if artifact.CompareModels(models, later, name) <= 0 {
			continue
		}
		if err := artifact.Withdraw(ctx, models, later, name); err != nil {
			return err
		}
	}
	return nil
}

// unkept returns the numbered models to delete when the newest keep ones stay. Models in use stay as well. Withdrawn
// and staged ones are counted separately, so that they never displace a good one.
func unkept(ctx context.Context, models string, keep int) (old []string, err error) {
	all, err := numbers(ctx, models)
	if err != nil {
		return nil, err
	}
	pinned, err := artifact.Pinned(ctx, models)
	if err != nil {
		return nil, err
	}
	var good, others int
	for _, n := range slices.Backward(all) {
		name := modelName(n)
		instead, err := artifact.Replacement(ctx, models, name)
		if err != nil {
			return nil, err
		}
		staged, err := artifact.Staged(ctx, models, name)
		if err != nil {
			return nil, err
		}
		unused := instead != "" || staged
		if (good >= keep || unused && others >= keep) && !slices.Contains(pinned, name) {
			old = append(old, name)
		}
		if unused {
			others++
		} else {
			good++
		}
	}
	slices.Reverse(old)
	return old, nil
}
