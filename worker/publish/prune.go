package publish

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// prune deletes the old models that jobs have published, with the checkpoints that they have in the store.
func (p *Publisher) prune(ctx context.Context, models string) error {
	if p.keep == 0 {
		return nil
	}
	old, err := unkept(ctx, models, p.keep)
	if err != nil {
		return err
	}
	for _, name := range old {
		r, err := report.Read(ctx, checkpoint.Join(models, name+"/"+report.ResultFile))
		if errors.Is(err, fs.ErrNotExist) {
			continue // somebody else has put it there
		}
		if err != nil {
			return err
		}
		location := ""
		if c := r.Checkpoints; c != nil && c.Newest != nil {
			location = c.Newest.Location
		}
		if needed, err := follower.Needed(ctx, name, location); err != nil {
			return err
		} else if needed {
			continue // it goes with the next model
		}
		if err := remember(ctx, models, name, r); err != nil {
			return err
		}
		err = checkpoint.With(ctx, models, func(b checkpoint.Bucket) error {
			for _, run := range runsOf(ctx, b, location) {
				if err := deleteRun(ctx, b, run); err != nil {
					return err
				}
			}
			return checkpoint.Delete(ctx, b, name)
		})
		if err != nil {
			return fmt.Errorf("model %s: %w", name, err)
		}
	}
	return nil
}

// runsOf returns the folders that a store has for a model's checkpoint: first that of the model before its final stage, if there is one.
func runsOf(ctx context.Context, b checkpoint.Bucket, location string) (runs []string) {
	if location == "" {
		return nil
	}
	_, final := checkpoint.Split(location, 2)
	if m, err := checkpoint.ReadManifest(ctx, b, trained.CheckpointsDir+"/"+final); err == nil && m.Measured != "" { // the store need not have it
		_, measured := checkpoint.Split(m.Measured, 2)
		runs = append(runs, path.Dir(measured))
	}
	return append(runs, path.Dir(final))
}

// deleteRun deletes the checkpoints of a run in a store, and its job.DataFolder unless a later job has the same.
func deleteRun(ctx context.Context, b checkpoint.Bucket, run string) error {
	all, err := checkpoint.List(ctx, b)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(e checkpoint.Entry) bool { return e.Manifest == nil })
	slices.SortFunc(all, func(x, y checkpoint.Entry) int { return x.Manifest.Created.Compare(y.Manifest.Created) })
	last := map[string]string{} // the run that has used a folder last
	pinned := map[string]bool{} // the folders that a pinned checkpoint needs
	for _, e := range all {
		if j, err := job.FromJSON(e.Manifest.Spec); err == nil && j.DataFolder() != "" { // what cannot be read stays
			last[j.DataFolder()] = e.Manifest.Job + "-" + e.Manifest.Run
			pinned[j.DataFolder()] = pinned[j.DataFolder()] || e.Pinned
		}
	}
	for folder, user := range last {
		if user == run && !pinned[folder] {
			err = errors.Join(err, checkpoint.Delete(ctx, b, trained.CheckpointsDir+"/"+folder))
		}
	}
	return errors.Join(err, checkpoint.Delete(ctx, b, trained.CheckpointsDir+"/"+run))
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
