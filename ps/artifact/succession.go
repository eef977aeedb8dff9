package artifact

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Rollbacks go back through the models in the order in which they became current. That is the order of their numbers, except where
// a challenger was promoted over a champion that was published after it. Such a model has a file with its rank.
const (
	rankName     = "rank.json"
	rankBytesMax = 1 << 10
)

// rank is a place in that order: Steps places after the model After.
type rank struct {
	After string `json:"after"`
	Steps int    `json:"steps"`
}

func rankOf(ctx context.Context, place, name string) (rank, error) {
	r := rank{After: name}
	if checkName(name) != nil {
		return r, nil // a link that leads out of the store
	}
	text, err := readSmall(ctx, place, name+"/"+rankName, rankBytesMax)
	if absent(place, err) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s is damaged: delete it, so that rollbacks go by the model's number: %w", checkpoint.Join(place, name+"/"+rankName), err)
	}
	return r, nil
}

func (r rank) compare(place string, other rank) int {
	return cmp.Or(CompareModels(place, r.After, other.After), cmp.Compare(r.Steps, other.Steps))
}

// Precedes reports whether one model of a store comes before another in the order of rollbacks.
func Precedes(ctx context.Context, place, a, b string) (bool, error) {
	x, errA := rankOf(ctx, place, a)
	y, errB := rankOf(ctx, place, b)
	return x.compare(place, y) < 0, errors.Join(errA, errB)
}

// Succeed prepares a model to take the place of the current one, which may be "", so that a rollback leads from the one to the
// other. It is for the function that MoveNewest calls.
func Succeed(ctx context.Context, place, name, current string) error {
	own, errOwn := rankOf(ctx, place, name)
	next, errCurrent := rankOf(ctx, place, current)
	if err := errors.Join(errOwn, errCurrent); err != nil {
		return err
	}
	if current != "" && current != name && own.compare(place, next) <= 0 {
		next.Steps++
		text, err := json.Marshal(next)
		if err != nil {
			return err
		}
		if err := checkpoint.WriteFileAt(ctx, place, name+"/"+rankName, append(text, '\n')); err != nil {
			return err
		}
	}
	return Unstage(ctx, place, name)
}

// Earlier returns the models that a rollback from a model may lead to, the latest first. They are neither withdrawn nor staged.
func Earlier(ctx context.Context, place, name string) (earlier []string, err error) {
	own, err := rankOf(ctx, place, name)
	if err != nil {
		return nil, err
	}
	all, err := Models(ctx, place)
	if errors.Is(err, fs.ErrPermission) {
		if all, err = probe(ctx, place, own.After); own.Steps > 0 {
			all = append(all, own.After)
		}
	}
	if err != nil {
		return nil, err
	}
	ranks := map[string]rank{}
	for _, other := range all {
		if ranks[other], err = rankOf(ctx, place, other); err != nil {
			return nil, err
		}
		if ranks[other].compare(place, own) >= 0 {
			continue
		}
		instead, err := Replacement(ctx, place, other)
		if err != nil {
			return nil, err
		}
		staged, err := Staged(ctx, place, other)
		if err != nil {
			return nil, err
		}
		if instead == "" && !staged {
			earlier = append(earlier, other)
		}
	}
	slices.SortFunc(earlier, func(a, b string) int { return ranks[b].compare(place, ranks[a]) })
	return earlier, nil
}
