package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained"
)

// runFollowing trains on every new file until it is interrupted, or has caught up. It resumes in a working directory that it
// has used before; with an empty path it uses the job that is stored there.
func runFollowing(ctx context.Context, a *app.App, path string, sets []string, f *runFlags) error {
	usual := train.WorkdirBeside(path)
	if label := artifact.LineAt(f.job.Publish).Label; usual != "" && label != "" {
		usual += "-" + label // the champion follows the same folder
	}
	f.workdir = cmp.Or(f.workdir, usual)
	if f.workdir == "" {
		return fault.Input(errors.New("--follow needs --workdir DIR, from which it resumes after a restart"))
	}
	if f.restore != "" {
		return fault.Input(errors.New("--restore continues with the same data: to follow files from a model, name it with --from"))
	}
	if f.tensorboard != "" {
		return fault.Input(errors.New("--tensorboard is for a run that ends: with --follow, fathom page shows the cluster"))
	}
	if f.serve != "" && !app.Loopback(f.serve) {
		return fault.Input(fmt.Errorf("--serve %s: want an address of this machine, such as localhost:8080; for others, run fathom serve --events", f.serve))
	}
	dir, err := filepath.Abs(f.workdir)
	if err != nil {
		return fmt.Errorf("working directory: %w", err)
	}
	var what *proto.FollowJob // nil: as before
	var j *job.Job
	if path == "" {
		what, j, err = resumeFollowing(a, dir, f)
	} else {
		what, j, err = prepareFollowing(ctx, a, path, sets, dir, f)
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
	tell := func(format string, args ...any) { tellRun(a, f, format, args...) }
	if !f.brief() {
		tell("%s: working in %s", j.Metadata.Name, text.Line(dir))
	}
	fitMemory(a, j, f, true)
	board := live.NewBoard(a.Now)
	p := progress.All{progress.New(a.Err, true, a.Now), board} // the lines of the events are enough
	defer p.Close()
	_, err = onLocalCluster(ctx, a, j, dir, clusterOptions(a, j, f), p.Restarted, func(ctx context.Context, c train.Cluster, control control.API) (err error) {
		if !f.brief() {
			tell("%s: for fathom follow, status and logs:\n  export %s", j.Metadata.Name, environment(c))
		}
		begun, err := control.Follow(ctx, &proto.FollowRequest{Begin: what, CatchUp: f.once})
		if err != nil {
			return err
		}
		if !f.brief() {
			tell("%s", cluster.FollowLine(begun))
		}
		endPage, err := showFollower(ctx, a, board, control, dir, f)
		if err != nil {
			return err
		}
		defer func() { err = endPage(err) }()
		if f.once {
			return catchUp(ctx, a, control, j, dir, f.output)
		}
		return whileServing(ctx, a, control, j, dir, f, func(ctx context.Context) error { return keepFollowing(ctx, a, control, dir, f.output) })
	})
	err = explainFailure(err, dir)
	if app.ExitCode(err) == app.ExitInterrupted && f.once {
		return fmt.Errorf("%w --once", err)
	}
	if app.ExitCode(err) == app.ExitInterrupted && f.serve != "" { // the error ends with the command that continues
		return fmt.Errorf("%w --serve %s", err, text.Shell(f.serve))
	}
	return err
}

// prepareFollowing reads the job of a local follower, and stores it in its working directory.
func prepareFollowing(ctx context.Context, a *app.App, path string, sets []string, dir string, f *runFlags) (*proto.FollowJob, *job.Job, error) {
	f.job.Publish = cmp.Or(f.job.Publish, filepath.Join(dir, trained.StoreDir))
	stored, err := shortjob.ReadFollowed(dir)
	if err != nil {
		return nil, nil, err
	}
	if stored.Publish != "" && artifact.LineAt(stored.Publish).Label != artifact.LineAt(f.job.Publish).Label {
		return nil, nil, fault.Input(fmt.Errorf("the follower in %s publishes to %s, and keeps its label also after a promotion: "+
			"repeat its first command, or give a second follower another --workdir", text.Line(dir), text.Line(stored.Publish)))
	}
	s, err := a.SourceFor(path, sets, &f.job)
	if err != nil {
		return nil, nil, err
	}
	a.TellGuesses(s.Guesses)
	chosen, whole, err := stored.Choose(path, s)
	if err != nil {
		return nil, nil, err
	}
	if chosen != path {
		if err := tellEdited(a, f, stored.Path, "was edited, so it is the job in place of the one for "+text.Line(path)+"; delete it to undo that"); err != nil {
			return nil, nil, err
		}
		if whole, err = admitEdited(a, stored, whole, f); err != nil {
			return nil, nil, err
		}
	}
	what, j, err := storeFollowed(a, stored, chosen, whole, f.serve != "", f)
	if err != nil {
		return nil, nil, err
	}
	return what, j, s.KeepGuesses(ctx, what.GetModels())
}

// resumeFollowing is prepareFollowing without a command line. The request is nil unless the job file was edited.
func resumeFollowing(a *app.App, dir string, f *runFlags) (*proto.FollowJob, *job.Job, error) {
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
	if err := tellEdited(a, f, stored.Path, "is the job, with your edits"); err != nil {
		return nil, nil, err
	}
	f.job.Publish, f.job.Keep = stored.Publish, stored.Keep
	if whole, err = admitEdited(a, stored, whole, f); err != nil {
		return nil, nil, err
	}
	return storeFollowed(a, stored, stored.Path, whole, slices.Contains(j.Spec.Data.Train, filepath.Join(dir, servedEventsDir)), f)
}

// admitEdited examines the columns that the user has added to the job in the working directory.
func admitEdited(a *app.App, stored *shortjob.Followed, w shortjob.Whole, f *runFlags) (shortjob.Whole, error) {
	flags := f.job
	flags.Follow = true // --resume has no --follow
	w, err := a.Admit(stored.Path, w, &flags)
	a.TellGuesses(w.Guesses)
	return w, err
}

// storeFollowed returns the request for a job, and makes it that of the working directory. serves adds the server's events to it.
func storeFollowed(a *app.App, stored *shortjob.Followed, path string, s shortjob.Whole, serves bool, f *runFlags) (*proto.FollowJob, *job.Job, error) {
	dir := filepath.Dir(stored.Path)
	_, given, err := jobfile.Resolve(path, s.Text, s.Sets)
	if err != nil {
		return nil, nil, err
	}
	sizes, err := train.FollowerSets(dir, given)
	if err != nil {
		return nil, nil, err
	}
	what, j, err := f.job.FollowJob(path, shortjob.Whole{Text: s.Text, Sets: slices.Concat(s.Sets, sizes)}, true)
	if err == nil && serves {
		var more []string
		if more, err = setsForServing(j, dir); err == nil {
			what, j, err = f.job.FollowJob(path, shortjob.Whole{Text: s.Text, Sets: slices.Concat(s.Sets, sizes, more)}, true)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	if err := train.PrepareFollowing(j, dir); err != nil {
		return nil, nil, err
	}
	if err := train.ChooseSharing(dir, given); err != nil {
		return nil, nil, err
	}
	if stored.Moved() {
		if err := train.ForgetCluster(dir); err != nil {
			return nil, nil, err
		}
		tellRun(a, f, "%s: the working directory has moved, so a new cluster continues from the model store", j.Metadata.Name)
	}
	stored.Publish = what.GetModels()
	stored.Keep = f.job.Keep
	moved, err := stored.Store(path, s)
	if moved != "" && err == nil {
		err = tellEdited(a, f, moved, "has the earlier job, which differs from this command's; if you have edited it, copy it over "+text.Line(stored.Path))
	}
	return what, j, err
}

// tellEdited tells people and programs something about a job file in the working directory.
func tellEdited(a *app.App, f *runFlags, file, what string) error {
	if f.output == app.OutputJSON {
		a.Warn(file + " " + what)
		return app.WriteLine(a.Out, follow.Event{Kind: "edited", File: file, Why: what})
	}
	tellRun(a, f, "%s %s", text.Line(shownPath(file)), what)
	return nil
}
