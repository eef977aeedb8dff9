package publish

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// Arrivals returns the files that the training split names now.
func (p *Publisher) Arrivals(ctx context.Context, d job.Data) (files []chain.File, err error) {
	found, err := discovery.TakeSurvey(ctx, d)
	for _, f := range found.Files {
		files = append(files, chain.File{Name: f.Name, Size: f.Size, Version: f.Version, Whole: f.Whole,
			Uncommitted: f.Uncommitted, Rewritten: f.Rewritten != ""})
	}
	for _, folder := range found.Writing {
		files = append(files, chain.File{Name: folder, Uncommitted: true})
	}
	p.noteAbandoned(found.Abandoned)
	if err == nil && len(files) == 0 {
		err = missing(d)
	}
	return files, err
}

// TableFiles implements follower.Storage.
func (p *Publisher) TableFiles(ctx context.Context, d job.Data) (files []chain.File, err error) {
	d.Train, d.Valid, d.Test = nil, nil, nil
	found, err := discovery.Arrivals(ctx, job.Data{Root: d.Root, Rules: d.Rules, Train: d.Files()})
	for _, f := range found {
		files = append(files, chain.File{Name: f.Name, Size: f.Size, Version: f.Version, Whole: f.Whole, Uncommitted: f.Uncommitted})
	}
	return files, err
}

// noteAbandoned warns once of each job that has died while it wrote to the table.
func (p *Publisher) noteAbandoned(folders []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, folder := range folders {
		if !slices.Contains(p.abandoned, folder) {
			slog.Warn("a job has written nothing for a day, and has not committed: its files count as they are", "folder", folder)
		}
	}
	p.abandoned = folders
}

// missing is an error when a directory of this machine is not there in which files are to arrive.
func missing(d job.Data) error {
	for _, p := range d.Train {
		if bucket.IsURL(d.Root) || bucket.IsURL(p) {
			continue
		}
		if !filepath.IsAbs(p) {
			p = filepath.Join(d.Root, p)
		}
		dir := filepath.Dir(p)
		for strings.ContainsAny(dir, `*?[\`) {
			dir = filepath.Dir(dir)
		}
		if _, err := os.Stat(dir); err != nil {
			return fmt.Errorf("spec.data.train: %w", err)
		}
	}
	return nil
}

// Publish exports a checkpoint as the model of a name, unless it is there already, and lets the pointer to
// the newest name it.
func (p *Publisher) Publish(ctx context.Context, models, name, from string) error {
	if err := p.add(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_ADD_MODEL, Checkpoint: from, Models: models, Name: name}); err != nil {
		return err
	}
	if is, err := p.exporter.Broken(ctx, models, name); is || err != nil {
		return cmp.Or(err, fmt.Errorf("%s was damaged while it was stored", checkpoint.Join(models, name)))
	}
	all, err := artifact.ReadLineage(ctx, models)
	if err != nil {
		return err
	}
	if gone := all.Named(name).Withdrawn(); gone != nil { // during the export. The follower goes back when it sees that.
		return artifact.Withdraw(ctx, models, gone.Name, gone.Instead)
	}
	if err := follower.StillOwner(ctx); err != nil { // an export may take long
		return err
	}
	if newest, err := artifact.Newest(ctx, models); err == nil && artifact.CompareModels(models, name, newest) < 0 {
		if err := withdrawLater(ctx, models, name); err != nil {
			return err
		}
	}
	return artifact.MoveNewest(ctx, models, func(string) (string, error) { return name, follower.StillOwner(ctx) })
}

// Remove deletes a model, unless it is in use, or is the one that a rollback needs if the files of the current one are damaged.
func (*Publisher) Remove(ctx context.Context, models, name string) error {
	pinned, err := artifact.Pinned(ctx, models)
	if err != nil {
		return err
	}
	all, err := artifact.ReadLineage(ctx, models)
	if err != nil {
		return err
	}
	if slices.Contains(pinned, name) || len(pinned) > 0 && fallback(all, pinned[len(pinned)-1]) == name {
		return follower.ErrModelInUse
	}
	return artifact.Remove(ctx, models, name)
}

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
