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

// version is a numbered folder that a single job has claimed. After a kill it may have no model.
type version struct {
	name   string
	result *report.Result
	// runs are the folders of its checkpoints, which other versions may share.
	runs []string
	// complete says that it has a manifest, and inactive that it is withdrawn or staged.
	complete, inactive bool
}

// prune chooses the models of single jobs that stay, and then deletes the others, with the checkpoints that no kept one refers to.
// With a keep of 0, all stay.
func (p *Publisher) prune(ctx context.Context, models string, keep int) error {
	if keep == 0 {
		return nil
	}
	b, err := checkpoint.Open(ctx, models)
	if err != nil {
		return err
	}
	all, err := readVersions(ctx, b, models)
	if err != nil {
		return err
	}
	inUse, err := p.inUse(ctx, models, all, keep)
	if err != nil {
		return err
	}
	old := unkept(all, keep, inUse)
	var keptRuns []string
	for _, v := range all {
		if !slices.Contains(old, v) {
			keptRuns = append(keptRuns, v.runs...)
		}
	}
	for _, v := range old {
		if err := v.remove(ctx, models, keptRuns); err != nil {
			return fmt.Errorf("model %s: %w", v.name, err)
		}
	}
	return nil
}

// readVersions returns the versions of single jobs, the oldest first. A follower deletes its models itself.
func readVersions(ctx context.Context, b checkpoint.Bucket, models string) (all []*version, err error) {
	used, err := numbers(ctx, models)
	if err != nil {
		return nil, err
	}
	complete, err := artifact.Models(ctx, models)
	if err != nil {
		return nil, err
	}
	for _, n := range used {
		v := &version{name: modelName(n), complete: slices.Contains(complete, modelName(n))}
		line, err := artifact.LineOf(ctx, models, v.name)
		if err != nil {
			return nil, err
		}
		if followed, err := line.Followed(ctx); err != nil {
			return nil, err
		} else if followed {
			continue
		}
		v.result, err = report.Read(ctx, checkpoint.Join(models, v.name+"/"+report.ResultFile))
		if errors.Is(err, fs.ErrNotExist) {
			continue // somebody else has put it there
		}
		instead, errWithdrawn := artifact.Replacement(ctx, models, v.name)
		staged, errStaged := artifact.Staged(ctx, models, v.name)
		if err := errors.Join(err, errWithdrawn, errStaged); err != nil {
			return nil, err
		}
		v.inactive = instead != "" || staged
		v.runs = runsOf(ctx, b, v.checkpoint())
		all = append(all, v)
	}
	return all, nil
}

// checkpoint is the location of the version's checkpoint as its job has written it, or "".
func (v *version) checkpoint() string {
	if c := v.result.Checkpoints; c != nil && c.Newest != nil {
		return c.Newest.Location
	}
	return ""
}

// inUse returns the models that stay whatever their age: the current and the labelled ones, those that a waiting job continues
// from, and the target of a rollback unless only one model is to stay.
func (p *Publisher) inUse(ctx context.Context, models string, all []*version, keep int) ([]string, error) {
	names, err := artifact.Pinned(ctx, models)
	if err != nil {
		return nil, err
	}
	for _, v := range all {
		if needed, err := follower.Needed(ctx, v.name, v.checkpoint()); err != nil {
			return nil, err
		} else if needed {
			names = append(names, v.name)
		}
	}
	if keep == 1 || len(all) <= keep {
		return names, nil
	}
	target, err := p.rollbackTarget(ctx, models)
	return append(names, target), err
}

// rollbackTarget returns the model that a rollback of the current one leads to, or "".
func (p *Publisher) rollbackTarget(ctx context.Context, models string) (string, error) {
	_, current, err := artifact.Champion(ctx, models)
	if current == "" {
		return "", err
	}
	earlier, err := artifact.Earlier(ctx, models, current)
	for _, name := range earlier {
		if broken, err := p.exporter.Broken(ctx, models, name); err != nil || !broken {
			return name, err
		}
	}
	return "", err
}

// unkept returns the versions to delete when the newest keep complete ones stay. Withdrawn and staged ones are counted separately,
// so that they never displace a good one. An incomplete one may still be written to, so it stays until as many have overtaken it.
func unkept(all []*version, keep int, inUse []string) (old []*version) {
	var good, inactive int
	for _, v := range slices.Backward(all) {
		if (good >= keep || v.inactive && inactive >= keep) && !slices.Contains(inUse, v.name) {
			old = append(old, v)
		}
		switch {
		case !v.complete:
		case v.inactive:
			inactive++
		default:
			good++
		}
	}
	slices.Reverse(old)
	return old
}

// remove deletes the version. Its checkpoints go first, because after an interruption only its result tells which they are.
func (v *version) remove(ctx context.Context, models string, keptRuns []string) error {
	if v.complete {
		if err := remember(ctx, models, v.name, v.result); err != nil {
			return err
		}
	}
	runs := slices.DeleteFunc(slices.Clone(v.runs), func(run string) bool { return slices.Contains(keptRuns, run) })
	err := checkpoint.With(ctx, checkpoint.Join(models, trained.CheckpointsDir), func(b checkpoint.Bucket) error { return deleteRuns(ctx, b, runs) })
	if err != nil {
		return err
	}
	return artifact.Remove(ctx, models, v.name)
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
	return slices.Compact(append(runs, path.Dir(final)))
}

// deleteRuns deletes the checkpoints of some runs, and each job.DataFolder that no other checkpoint needs.
func deleteRuns(ctx context.Context, b checkpoint.Bucket, runs []string) error {
	if len(runs) == 0 {
		return nil
	}
	all, err := checkpoint.List(ctx, b)
	if err != nil {
		return err
	}
	needed := map[string]bool{} // by data folder
	for _, e := range all {
		if e.Manifest == nil {
			continue
		}
		if j, err := job.FromJSON(e.Manifest.Spec); err == nil && j.DataFolder() != "" { // what cannot be read stays
			needed[j.DataFolder()] = needed[j.DataFolder()] || e.Pinned || !slices.Contains(runs, path.Dir(e.Name))
		}
	}
	var folders []string
	for folder, is := range needed {
		if !is {
			folders = append(folders, folder)
		}
	}
	slices.Sort(folders)
	return checkpoint.Retire(ctx, b, append(folders, runs...)...)
}
