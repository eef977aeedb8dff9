package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/reporting/follow"
	"github.com/fathom-train/fathom/cmd/internal/reporting/progress"
	"github.com/fathom-train/fathom/cmd/internal/training/shortjob"
	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps"
)

// request is what a coordinator is asked to follow.
func (f *jobFlags) request(path string, text []byte, sets []string, models string) *proto.FollowJob {
	return &proto.FollowJob{File: path, Text: text, Sets: sets, Models: models, Keep: uint32(f.keep), SkipPresent: f.newOnly}
}

// followJob returns the request that starts a follower, and its parsed job. here says that the cluster is
// local, and so gets the default number of servers of fathom run.
func (f *jobFlags) followJob(path string, s shortjob.Whole, here bool) (*proto.FollowJob, *job.Job, error) {
	what := f.request(path, s.Text, s.Sets, f.publish)
	j, err := train.ResolveFollowed(what, here)
	return what, j, err
}

// runFollowing trains on every new file until it is interrupted. It resumes in a working directory that it
// has used before; with an empty path it uses the job that is stored there.
func (a *app) runFollowing(ctx context.Context, path string, sets []string, f *runFlags) error {
	f.workdir = cmp.Or(f.workdir, train.WorkdirBeside(path))
	if f.workdir == "" {
		return fault.Input(errors.New("--follow needs --workdir DIR, from which it resumes after a restart"))
	}
	if f.restore != "" {
		return fault.Input(errors.New("--restore continues with the same data: to follow files from a model, name it with --from"))
	}
	if f.tensorboard != "" || f.page != "" && f.page != noPage {
		return fault.Input(errors.New("--page and --tensorboard are for a run that ends: with --follow, fathom page shows the cluster"))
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
		j, err = train.Followed(dir)
	} else {
		what, j, err = a.prepareFollowing(ctx, path, sets, dir, f)
	}
	if err == nil && f.serve != "" && !slices.Contains(j.Spec.Data.Train, filepath.Join(dir, servedEventsDir)) {
		err = fault.Input(errors.New("the follower began without --serve, so it would not train on the events: name the job file too"))
	}
	if err != nil {
		return err
	}
	tell := func(format string, args ...any) { a.tellRun(f, format, args...) }
	tell("%s: working in %s", j.Metadata.Name, text.Line(dir))
	if warning := train.FitMemory(j, ps.MachineMemory(), true); warning != "" {
		tell("%s: %s", j.Metadata.Name, warning)
	}
	p := progress.New(a.err, true, a.now) // the lines of the events are enough
	defer p.Close()
	_, err = a.onLocalCluster(ctx, j, dir, a.clusterOptions(j, f), p.Restarted, func(ctx context.Context, c train.Cluster, control client.API) error {
		tell("%s: for fathom follow, status and logs:\n  export %s", j.Metadata.Name, environment(c))
		if err := a.beginFollowing(ctx, control, what, f.output); err != nil {
			return err
		}
		return a.whileServing(ctx, control, j, dir, f, func(ctx context.Context) error { return a.tellEvents(ctx, control, new(follow.Events), f.output) })
	})
	err = a.explainFailure(err, dir)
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
	for _, guess := range s.Guesses {
		a.tellRun(f, "%s", text.Line(guess))
	}
	what, j, err := f.job.followJob(path, s, true)
	if err == nil && f.serve != "" {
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
	return what, j, errors.Join(s.KeepGuesses(ctx, what.GetModels()), s.Store(path, dir))
}

// followPause is the interval at which a follower's state is polled.
const followPause = time.Second

// beginFollowing starts or resumes a follower.
func (a *app) beginFollowing(ctx context.Context, c client.API, what *proto.FollowJob, o output) error {
	f, err := c.Follow(ctx, &proto.FollowRequest{Begin: what}) // without one it is as before
	if err != nil {
		return err
	}
	if o == outputText {
		fmt.Fprintln(a.err, followLine(f))
	}
	return nil
}

// tellEvents prints the follower's events that have not been printed yet, and then each new one.
func (a *app) tellEvents(ctx context.Context, c client.API, events *follow.Events, o output) error {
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
			if e.Job != "" && !e.Earlier {
				if s, err := c.Status(ctx, e.Job); err == nil { // the scores are not worth an end
					events.Describe(&e, s)
					e.AddBudget(ctx, s)
				}
			}
			if o == outputJSON {
				if err := writeLine(a.out, e); err != nil {
					return err
				}
				continue
			}
			fmt.Fprintln(a.out, e)
		}
		if err := pause(ctx, followPause); err != nil {
			return err
		}
	}
}
