package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// troublePatience is how long --once lets a follower try to get past its trouble. The next run goes on from there.
const troublePatience = time.Minute

var errOnce = fault.Input(errors.New("--once is for --follow"))

// caughtUpEvent is the last line of fathom run --follow --once -o json.
type caughtUpEvent struct {
	Kind    string   `json:"event"`
	Workdir string   `json:"workdir"`
	Models  string   `json:"models"`
	Newest  string   `json:"newest,omitempty"`
	Stuck   []string `json:"stuck,omitempty"`
	Growing []string `json:"growing,omitempty"`
	// Abandoned names the working folders of jobs that have died while they wrote to the table.
	Abandoned []string `json:"abandoned,omitempty"`
	// NewestDay is the time of the newest records that a published model has.
	NewestDay time.Time `json:"newest_day,omitzero"`
	// Challenger is STORE/LABEL if the newest model has a label in place of being the current one.
	Challenger string `json:"challenger,omitempty"`
}

// brief reports whether a run leaves out the lines that are the same every night.
func (f *runFlags) brief() bool { return f.once && !f.verbose }

// catchUp prints the events of a follower until it has caught up, or until its trouble has lasted too long.
func catchUp(ctx context.Context, a *app.App, c control.API, j *job.Job, dir string, o app.Output) error {
	patience := min(troublePatience, j.Spec.Cluster.OutageLimit())
	untroubled := a.Now()
	return cluster.TellEvents(ctx, a, c, &follow.Events{Workdir: shownPath(dir)}, o, func(f *proto.Follower) (bool, error) {
		if f.GetCaughtUp() != nil {
			return true, tellCaughtUp(ctx, a, f, j, dir, o)
		}
		if f.GetTrouble() == "" {
			untroubled = a.Now()
			return false, nil
		}
		newest, err := c.Status(ctx, "")
		if err != nil && !app.IsNotFound(err) {
			return false, err
		}
		if err == nil && !control.Ended(newest.GetPhase()) { // it has a deadline of its own
			untroubled = a.Now()
		}
		if a.Now().Sub(untroubled) > patience {
			return true, fmt.Errorf("the follower has tried in vain for %s: %s\nnothing is lost: the next run goes on from here", patience, f.GetTrouble())
		}
		return false, nil
	})
}

// tellCaughtUp prints where an idle follower stands. It fails if a person is needed.
func tellCaughtUp(ctx context.Context, a *app.App, f *proto.Follower, j *job.Job, dir string, o app.Output) error {
	up := f.GetCaughtUp()
	if f.GetNewest() == "" && f.GetAside() == 0 && len(up.GetGrowing()) == 0 {
		return fault.Input(fmt.Errorf("there is no model yet, and no file to train on in %s", strings.Join(j.Spec.Data.Train, ", ")))
	}
	stands := keepStanding(ctx, a, f)
	table, err := discovery.TakeSurvey(ctx, j.Spec.Data)
	if err != nil {
		return err
	}
	role, err := artifact.LineAt(f.GetModels()).Pointer(ctx)
	if err != nil {
		return err
	}
	var challenger, labelled string
	if role.Label != artifact.NewestName {
		challenger, labelled = checkpoint.Join(role.Store, role.Label), "; it is the challenger, with the label "+role.Label
	}
	var warnings []string
	for _, file := range up.GetGrowing() {
		warnings = append(warnings, fmt.Sprintf("%s: %s is still being written, and is left to the next run", f.GetName(), file))
	}
	for _, folder := range table.Abandoned {
		warnings = append(warnings, fmt.Sprintf("%s: the job that wrote %s has died without a commit, so the files beside it count as they are: "+
			"write them again, and delete that folder", f.GetName(), folder))
	}
	if o == app.OutputJSON {
		a.Warn(warnings...)
		if err := app.WriteLine(a.Out, caughtUpEvent{"caught_up", dir, f.GetModels(), f.GetNewest(), up.GetStuck(), up.GetGrowing(), table.Abandoned, stands.NewestDay, challenger}); err != nil {
			return err
		}
	} else {
		app.PrintEscaped(a.Out, warnings)
		fmt.Fprintln(progress.Prose(a.Out), cluster.FollowLine(f)+labelled+ageOf(stands.NewestDay, a.Now()))
	}
	if up.GetStuckCount() == 0 {
		return nil
	}
	lines := []string{"the served model lacks these files:"}
	for _, stuck := range up.GetStuck() {
		lines = append(lines, text.Line(stuck))
	}
	if more := up.GetStuckCount() - uint64(len(up.GetStuck())); more > 0 {
		lines = append(lines, fmt.Sprintf("and %s more", show.Grouped(more)))
	}
	where := "--workdir " + text.Shell(shownPath(dir))
	lines = append(lines, fmt.Sprintf("repair what is at fault, or decide with fathom follow retry %s FILE or fathom follow leave-out %[1]s FILE", where))
	return app.WithExitCode(errors.New(strings.Join(lines, "\n")), app.ExitGate)
}
