package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
)

// request is what a coordinator is asked to follow.
func (f *jobFlags) request(path string, text []byte, sets []string, models string) *proto.FollowJob {
	return &proto.FollowJob{File: path, Text: text, Sets: sets, Models: models, Keep: uint32(f.keep), SkipPresent: f.newOnly}
}

// followJob returns the request that starts a follower, and its parsed job. here says that the cluster is
// local, and so gets the default number of servers of fathom run.
func (f *jobFlags) followJob(path string, s shortjob.Whole, here bool) (*proto.FollowJob, *job.Job, error) {
	what := f.request(path, s.Text, s.Sets, f.publish)
	j, err := jobfile.ResolveFollowed(what, here)
	return what, j, err
}

// runFollowing trains on every new file until it is interrupted, or has caught up. It resumes in a working directory that it
// has used before; with an empty path it uses the job that is stored there.
func (a *app) runFollowing(ctx context.Context, path string, sets []string, f *runFlags) error {
	f.workdir = cmp.Or(f.workdir, train.WorkdirBeside(path))
	if f.workdir == "" {
		return fault.Input(errors.New("--follow needs --workdir DIR, from which it resumes after a restart"))
	}
	if f.restore != "" {
		return fault.Input(errors.New("--restore continues with the same data: to follow files from a model, name it with --from"))
	}
	if f.tensorboard != "" {
		return fault.Input(errors.New("--tensorboard is for a run that ends: with --follow, fathom page shows the cluster"))
	}
	if f.serve != "" && !loopback(f.serve) {
		return fault.Input(fmt.Errorf("--serve %s: want an address of this machine, such as localhost:8080; for others, run fathom serve --events", f.serve))
	}
	dir, err := filepath.Abs(f.workdir)
	if err != nil {
		return fmt.Errorf("working directory: %w", err)
	}
	var what *proto.FollowJob // nil: as before
	var j *job.Job
	if path == "" {
		what, j, err = a.resumeFollowing(dir, f)
	} else {
		what, j, err = a.prepareFollowing(ctx, path, sets, dir, f)
	}
	if err == nil && f.serve != "" && !slices.Contains(j.Spec.Data.Train, filepath.Join(dir, servedEventsDir)) {
		err = fault.Input(errors.New("the follower began without --serve, so it would not train on the events: name the job file too"))
	}
	if err != nil {
		return err
	}
	if f.once {
		if err := train.CheckEndpoint(ctx, j.Spec.Data); err != nil {
			return err
		}
	}
	tell := func(format string, args ...any) { a.tellRun(f, format, args...) }
	if !f.brief() {
		tell("%s: working in %s", j.Metadata.Name, text.Line(dir))
	}
	a.fitMemory(j, f, true)
	p := progress.New(a.err, true, a.now) // the lines of the events are enough
	defer p.Close()
	_, err = a.onLocalCluster(ctx, j, dir, a.clusterOptions(j, f), p.Restarted, func(ctx context.Context, c train.Cluster, control control.API) (err error) {
		if !f.brief() {
			tell("%s: for fathom follow, status and logs:\n  export %s", j.Metadata.Name, environment(c))
		}
		begun, err := control.Follow(ctx, &proto.FollowRequest{Begin: what, CatchUp: f.once})
		if err != nil {
			return err
		}
		if !f.brief() {
			tell("%s", followLine(begun))
		}
		stopPage, err := a.showFollower(ctx, control, dir, f)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, stopPage()) }()
		if f.once {
			return a.catchUp(ctx, control, j, dir, f.output)
		}
		return a.whileServing(ctx, control, j, dir, f, func(ctx context.Context) error { return a.keepFollowing(ctx, control, dir, f.output) })
	})
	err = a.explainFailure(err, dir)
	if exitCode(err) == exitInterrupted && f.once {
		return fmt.Errorf("%w --once", err)
	}
	if exitCode(err) == exitInterrupted && f.serve != "" { // the error ends with the command that continues
		return fmt.Errorf("%w --serve %s", err, text.Shell(f.serve))
	}
	return err
}

// prepareFollowing reads the job of a local follower, and stores it in its working directory.
func (a *app) prepareFollowing(ctx context.Context, path string, sets []string, dir string, f *runFlags) (*proto.FollowJob, *job.Job, error) {
	f.job.publish = cmp.Or(f.job.publish, filepath.Join(dir, train.ModelsDir))
	s, err := a.sourceFor(path, sets, &f.job)
	if err != nil {
		return nil, nil, err
	}
	a.tellGuesses(s.Guesses)
	stored, err := shortjob.ReadFollowed(dir)
	if err != nil {
		return nil, nil, err
	}
	chosen, whole, err := stored.Choose(path, s)
	if err != nil {
		return nil, nil, err
	}
	if chosen != path {
		if err := a.tellEdited(f, stored.Path, "was edited, so it is the job in place of the one for "+text.Line(path)+"; delete it to undo that"); err != nil {
			return nil, nil, err
		}
	}
	what, j, err := a.storeFollowed(stored, chosen, whole, f.serve != "", f)
	if err != nil {
		return nil, nil, err
	}
	return what, j, s.KeepGuesses(ctx, what.GetModels())
}

// resumeFollowing is prepareFollowing without a command line. The request is nil unless the job file was edited.
func (a *app) resumeFollowing(dir string, f *runFlags) (*proto.FollowJob, *job.Job, error) {
	j, err := train.Followed(dir)
	if err != nil {
		return nil, nil, err
	}
	stored, err := shortjob.ReadFollowed(dir)
	if err != nil {
		return nil, nil, err
	}
	if stored.Moved() {
		return nil, nil, fault.Input(fmt.Errorf("%s has moved since its last run: repeat the follower's first command once, which tells where the data are now", text.Line(dir)))
	}
	whole, edited := stored.Resumed()
	if !edited {
		return nil, j, nil
	}
	if err := a.tellEdited(f, stored.Path, "is the job, with your edits"); err != nil {
		return nil, nil, err
	}
	f.job.publish, f.job.keep = stored.Publish, stored.Keep
	return a.storeFollowed(stored, stored.Path, whole, slices.Contains(j.Spec.Data.Train, filepath.Join(dir, servedEventsDir)), f)
}

// storeFollowed returns the request for a job, and makes it that of the working directory. serves adds the server's events to it.
func (a *app) storeFollowed(stored *shortjob.Followed, path string, s shortjob.Whole, serves bool, f *runFlags) (*proto.FollowJob, *job.Job, error) {
	dir := filepath.Dir(stored.Path)
	what, j, err := f.job.followJob(path, s, true)
	if err == nil && serves {
		var more []string
		if more, err = setsForServing(j, dir); err == nil {
			what, j, err = f.job.followJob(path, shortjob.Whole{Text: s.Text, Sets: slices.Concat(s.Sets, more)}, true)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	if err := train.PrepareFollowing(j, dir); err != nil {
		return nil, nil, err
	}
	if stored.Moved() {
		if err := train.ForgetCluster(dir); err != nil {
			return nil, nil, err
		}
		a.tellRun(f, "%s: the working directory has moved, so a new cluster continues from the model store", j.Metadata.Name)
	}
	stored.Publish = what.GetModels()
	stored.Keep = f.job.keep
	moved, err := stored.Store(path, s)
	if moved != "" && err == nil {
		err = a.tellEdited(f, moved, "has the earlier job, which differs from this command's; if you have edited it, copy it over "+text.Line(stored.Path))
	}
	return what, j, err
}

// tellEdited tells people and programs something about a job file in the working directory.
func (a *app) tellEdited(f *runFlags, file, what string) error {
	if f.output == outputJSON {
		a.warn(file + " " + what)
		return writeLine(a.out, follow.Event{Kind: "edited", File: file, Why: what})
	}
	a.tellRun(f, "%s %s", text.Line(shownPath(file)), what)
	return nil
}

// followPause is the interval at which a follower's state is polled.
const followPause = time.Second

// tellEvents prints the follower's events that have not been printed yet, and then each new one.
func (a *app) tellEvents(ctx context.Context, c control.API, events *follow.Events, o output) error {
	return a.tellEventsUntil(ctx, c, events, o, func(*proto.Follower) (bool, error) { return false, nil })
}

// tellEventsUntil is tellEvents, and ends when a function of the follower's state says so or fails.
func (a *app) tellEventsUntil(ctx context.Context, c control.API, events *follow.Events, o output, ends func(*proto.Follower) (bool, error)) error {
	for {
		f, err := c.Following(ctx)
		if isNotFound(err) {
			fmt.Fprintln(a.err, "no files are followed any more: fathom follow stop has ended it")
			return nil
		}
		if err != nil {
			return err
		}
		for _, e := range events.Since(f) {
			if e.Job != "" && !e.Earlier && e.Kind != follow.Note { // the job of a note has ended long ago
				if s, err := c.Status(ctx, e.Job); err == nil { // the scores are not worth an end
					events.Describe(&e, s)
					e.AddBudget(ctx, s)
				}
			}
			if o == outputJSON {
				a.warn(e.Warnings()...)
				if err := writeLine(a.out, e); err != nil {
					return err
				}
				continue
			}
			if lines := e.String(); lines != "" {
				fmt.Fprintln(progress.Prose(a.out), lines)
			}
		}
		if done, err := ends(f); done || err != nil {
			return err
		}
		if err := pause(ctx, followPause); err != nil {
			return err
		}
	}
}
