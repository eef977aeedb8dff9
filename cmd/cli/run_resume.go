package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/report"
)

// resumeOrFollow goes on with the run in the working directory, which may be one that follows files.
func resumeOrFollow(ctx context.Context, a *app.App, args, sets []string, f *runFlags) error {
	if f.workdir == "" || len(args) > 0 {
		return fault.Input(errors.New("--resume needs --workdir DIR, and takes the job from there"))
	}
	if f.restore != "" {
		return fault.Input(errors.New("--restore begins a new run, --resume continues with one: give one of them"))
	}
	if followed, err := train.Followed(f.workdir); err != nil {
		return err
	} else if followed != nil {
		if len(sets) > 0 || f.fromCheckpoint {
			return fault.Input(errors.New("a run that follows files continues as it was; name its job file, with --follow, to change something"))
		}
		return runFollowing(ctx, a, "", nil, f)
	}
	if f.once {
		return errOnce
	}
	if f.serve != "" {
		return fault.Input(errors.New("--serve is for a run that follows files, and this one does not: name its job file instead of --resume"))
	}
	dir, err := filepath.Abs(f.workdir)
	if err != nil {
		return fmt.Errorf("working directory: %w", err)
	}
	if f.publication, err = train.PendingPublication(ctx, dir); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, report.ResultFile)); err == nil && f.publication != nil && !f.fromCheckpoint {
		return publishRun(ctx, a, dir, f)
	}
	r, err := train.Resume(ctx, dir, sets, f.fromCheckpoint)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, train.BaselinesDir)); err == nil {
		f.compare = true
	} else if err := train.CheckCompare(r.Job); f.compare && err != nil {
		return fault.Input(err)
	}
	if r.From != nil {
		tellRun(a, f, "%s: continues from step %d, %s", r.From.Job, r.From.Step, r.Restore)
		f.resume = false // the new cluster knows no job
	}
	f.dataRoot = r.DataRoot
	return runJob(ctx, a, r.Job, dir, r.Restore, f)
}
