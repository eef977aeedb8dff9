package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/trained"
)

// Publish implements follower.Storage.
func (p *Publisher) Publish(ctx context.Context, models, name, from string, jobFile []byte) error {
	line := artifact.LineAt(models)
	store := line.Store
	if err := p.addToLine(ctx, line, name, from); err != nil {
		return err
	}
	if is, err := p.exporter.Broken(ctx, store, name); is || err != nil {
		return cmp.Or(err, fmt.Errorf("%s was damaged while it was stored", checkpoint.Join(store, name)))
	}
	if err := addJobFile(ctx, store, name, jobFile); err != nil {
		return err
	}
	all, err := artifact.ReadLineage(ctx, store)
	if err != nil {
		return err
	}
	if gone := all.Named(name).Withdrawn(); gone != nil { // during the export. The follower goes back when it sees that.
		return artifact.Withdraw(ctx, store, gone.Name, gone.Instead)
	}
	if err := follower.StillOwner(ctx); err != nil { // an export may take long
		return err
	}
	if err := withdrawLater(ctx, line, name); err != nil {
		return err
	}
	return announce(ctx, line, name)
}

// addToLine exports a follower's checkpoint, unless its model is there and intact.
func (p *Publisher) addToLine(ctx context.Context, line artifact.Line, name, from string) error {
	if err := mark(ctx, line, name); err != nil {
		return err
	}
	return p.add(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_ADD_MODEL, Checkpoint: from, Models: line.Store, Name: name})
}

// mark says whose a new model is before it is complete, so that no rollback leads to a challenger's.
func mark(ctx context.Context, line artifact.Line, name string) error {
	if err := line.Add(ctx, name); err != nil {
		return err
	}
	champion, _, err := artifact.Champion(ctx, line.Store)
	if err != nil || champion == line {
		return err
	}
	if _, err := artifact.ModelAt(ctx, line.Store, name); !errors.Is(err, artifact.ErrNone) {
		return err // it may have been current before an exchange of roles
	}
	return artifact.Stage(ctx, line.Store, name)
}

// addJobFile stores a model's job beside it, for --from, unless that is done. text is empty if the job's file is not known.
func addJobFile(ctx context.Context, store, name string, text []byte) error {
	if len(text) == 0 {
		return nil
	}
	file := name + "/" + trained.WholeJobFile
	if _, err := checkpoint.Modified(ctx, store, file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return checkpoint.WriteFileAt(ctx, store, file, text)
}

// announce makes a follower's model the current one if its line is the champion, and otherwise puts the line's label on it.
func announce(ctx context.Context, line artifact.Line, name string) error {
	var role string
	err := artifact.MoveNewest(ctx, line.Store, func(current string) (string, error) {
		champion, err := artifact.LineOf(ctx, line.Store, current)
		if err := cmp.Or(err, follower.StillOwner(ctx)); err != nil {
			return "", err
		}
		if role = line.Role(champion); role != artifact.NewestName {
			return current, nil
		}
		return name, artifact.Succeed(ctx, line.Store, name, current)
	})
	if err != nil || role == artifact.NewestName {
		return err
	}
	return artifact.SetLabel(ctx, line.Store, role, name)
}

// withdrawLater withdraws a line's models after the one that its follower has gone back to, so that no later rollback or
// label leads to them.
func withdrawLater(ctx context.Context, line artifact.Line, name string) error {
	all, err := line.Models(ctx)
	if err != nil {
		return err
	}
	for _, later := range all {
		if _, err := strconv.ParseUint(later, 10, 64); err != nil || artifact.CompareModels(line.Store, later, name) <= 0 {
			continue // a model without a number is not the follower's
		}
		instead, err := artifact.Replacement(ctx, line.Store, later)
		if err == nil && instead == "" {
			err = artifact.Withdraw(ctx, line.Store, later, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Remove implements follower.Storage. Besides the models in use, it spares those that a rollback needs: the former champion after
// a promotion, and an independent model in case the files of the current one are damaged.
func (*Publisher) Remove(ctx context.Context, models, name string) error {
	spared, err := artifact.Pinned(ctx, models)
	if err != nil {
		return err
	}
	champion, current, err := artifact.Champion(ctx, models)
	if err != nil {
		return err
	}
	all, err := artifact.ReadLineage(ctx, models)
	if err != nil {
		return err
	}
	spared = append(spared, fallback(all, current))
	if e := all.Named(name); e != nil && e.Line != champion { // the champion's own follower keeps as many as it is told to
		earlier, err := artifact.Earlier(ctx, models, current)
		if err != nil {
			return err
		}
		spared = append(spared, earlier[:min(1, len(earlier))]...)
	}
	if slices.Contains(spared, name) {
		return follower.ErrModelInUse
	}
	return artifact.Remove(ctx, models, name)
}

// Withdrawn implements follower.Storage.
func (*Publisher) Withdrawn(ctx context.Context, models, name string) (bool, error) {
	instead, err := artifact.Replacement(ctx, models, name)
	return instead != "", err
}
