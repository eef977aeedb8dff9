package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/worker/gate"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// NewFollow returns the commands that inspect and correct a follower (fathom run --follow).
func NewFollow(a *app.App) *cobra.Command {
	var f app.ControlFlags
	var page string
	cmd := &cobra.Command{
		Use: "follow [WORKDIR|STORE]", Short: "Show and correct the files of continual training", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var told *proto.Follower
			if len(args) > 0 {
				told, err = storedFollower(cmd.Context(), args[0])
			} else {
				err = a.WithControl(&f, func(c control.API) (err error) {
					told, err = c.Following(cmd.Context())
					return err
				})
			}
			if err == nil && page != "" {
				err = writeFollowerPage(page, told)
			}
			if err != nil {
				return err
			}
			return printFollower(a, f.Output, told, app.OptionalArg(args))
		},
	}
	f.Add(cmd)
	cmd.Flags().StringVar(&page, "report", "", "also write the history with its charts to this HTML file")
	cmd.Long = `Show and correct the files of continual training.

A follower (fathom run JOB --follow) trains on every new day and publishes a model
after each. Corrections and backfills go into its next retraining.
This command lists the recent days with the served model's scores
and their outcomes, and the files that are waiting or were set aside. With a working
directory or a model store, it reads them from there and needs no running cluster.

If a bad file was trained on, "leave-out" removes it and retrains the later files
without it. "back" rolls back to an earlier model, and sets aside all files that
came after it.

The publishing gate holds back a day that differs too much from the earlier ones,
or that makes the model worse. "retry FILE" releases it. The name of a day's folder
stands for all its files. With --workdir, "retry" and "leave-out" need no running
cluster either: the follower carries them out when it runs next.`
	cmd.AddCommand(
		correctionCommand(a, "leave-out FILE...", "Exclude a file: roll back to the model before it, and retrain the later files", cobra.MinimumNArgs(1),
			func(args []string) *proto.FollowRequest { return &proto.FollowRequest{LeaveOut: args} }),
		correctionCommand(a, "retry [FILE...]", "Train on files that were set aside; naming a file also overrules the publishing gate", cobra.ArbitraryArgs,
			func(args []string) *proto.FollowRequest {
				if len(args) == 0 {
					args = []string{"*"}
				}
				return &proto.FollowRequest{Retry: args}
			}),
		followCommand(a, "back [MODEL]", "Roll back to an earlier model (default: the previous one)", cobra.MaximumNArgs(1),
			func(f *proto.Follower, args []string) (*proto.FollowRequest, error) {
				to, err := modelBefore(f, args)
				return &proto.FollowRequest{BackTo: to}, err
			}),
		followCommand(a, "stop", "Stop continual training; a later --follow resumes from the published models", cobra.NoArgs,
			func(*proto.Follower, []string) (*proto.FollowRequest, error) {
				return &proto.FollowRequest{Stop: true}, nil
			}))
	return cmd
}

// followCommand returns a command that sends a request, and then prints the follower's state.
func followCommand(a *app.App, use, short string, args cobra.PositionalArgs, request func(*proto.Follower, []string) (*proto.FollowRequest, error)) *cobra.Command {
	var f app.ControlFlags
	cmd := &cobra.Command{
		Use: use, Short: short, Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.WithControl(&f, func(c control.API) error {
				told, err := c.Following(cmd.Context())
				if err != nil {
					return err
				}
				r, err := request(told, args)
				if err == nil {
					told, err = changeFollower(cmd.Context(), a, c, told, r)
				}
				if err != nil {
					return err
				}
				if r.GetStop() {
					_, err := fmt.Fprintf(a.Err, "the files of %s are no longer followed\n", told.GetName())
					return err
				}
				return printFollower(a, f.Output, told, "")
			})
		},
	}
	f.Add(cmd)
	return cmd
}

// changeFollower sends a request, and warns if it goes back to a model from before some users were removed.
func changeFollower(ctx context.Context, a *app.App, c control.API, was *proto.Follower, r *proto.FollowRequest) (*proto.Follower, error) {
	warnings := map[uint64]string{} // by model, because the newest one may be deleted at once
	for _, l := range was.GetLinks() {
		if l.GetState() == "trained" && (r.GetBackTo() != 0 || len(r.GetLeaveOut()) > 0) {
			earlier := checkpoint.Join(was.GetModels(), fmt.Sprintf("%06d", l.GetNumber()))
			warnings[l.GetNumber()] = trained.Revived(ctx, checkpoint.Join(was.GetModels(), was.GetNewest()), earlier)
		}
	}
	is, err := c.Follow(ctx, r)
	for _, l := range slices.Backward(is.GetLinks()) {
		if l.GetState() == "trained" {
			a.Warn(warnings[l.GetNumber()])
			break
		}
	}
	return is, err
}

// modelBefore returns the number of the model that args name, by default the one before the newest.
func modelBefore(f *proto.Follower, args []string) (uint64, error) {
	if len(args) > 0 {
		n, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil || n == 0 {
			return 0, fault.Input(fmt.Errorf("%q is not a model: models have names such as 000012", args[0]))
		}
		return n, nil
	}
	var trained []uint64
	for _, l := range f.GetLinks() {
		if l.GetState() == "trained" {
			trained = append(trained, l.GetNumber())
		}
	}
	if len(trained) < 2 {
		return 0, fault.Input(errors.New("there is no model before the newest"))
	}
	return trained[len(trained)-2], nil
}

// FollowLine summarizes a follower in one line.
func FollowLine(f *proto.Follower) string {
	line := fmt.Sprintf("%s: follows files: %s trained on, %s waiting, %s set aside", f.GetName(),
		show.Grouped(f.GetFiles()), show.Grouped(uint64(len(f.GetWaiting()))), show.Grouped(f.GetAside()))
	if f.GetNewest() != "" {
		line += fmt.Sprintf("; newest model %s in %s", f.GetNewest(), text.Line(f.GetModels()))
	}
	return line
}

// tellFollowed prints the summary of the cluster's follower, if it has one.
func tellFollowed(ctx context.Context, a *app.App, c control.API) {
	if f, err := c.Following(ctx); err == nil {
		fmt.Fprintln(a.Out, FollowLine(f))
	}
}

// writeFollowerPage writes the history of a follower as a page.
func writeFollowerPage(path string, f *proto.Follower) error {
	days, err := report.DaysOf(f)
	if err != nil {
		return err
	}
	page := report.Page{Title: f.GetName(), Days: days}
	return app.WritePage(&page, path)
}

// printFollower prints the recent days and the state of the files. workdir is empty if a cluster has told them.
func printFollower(a *app.App, o app.Output, f *proto.Follower, workdir string) error {
	days, err := report.DaysOf(f)
	if err != nil {
		return err
	}
	if o == app.OutputJSON {
		return app.WriteJSON(a.Out, struct {
			report.Follower
			Days []report.Day `json:"days"`
		}{report.FollowerOf(f), days})
	}
	out := progress.Prose(a.Out)
	fmt.Fprintln(out, FollowLine(f))
	if f.GetTrouble() != "" {
		fmt.Fprintln(out, "trouble: "+text.Line(f.GetTrouble()))
	}
	table := report.DayLines
	if app.IsTerminal(a.Out) {
		table = report.NarrowDayLines
	}
	for _, line := range table(days) {
		fmt.Fprintln(out, line)
	}
	if e := follow.LastRetraining(f); e.Why != "" {
		fmt.Fprintln(out, e)
	}
	for _, l := range f.GetLinks() {
		switch l.GetState() {
		case "trained":
			if l.GetNote() != "" {
				fmt.Fprintf(out, "NOTE on %s: %s\n", filesOf(l), text.Line(l.GetNote()))
			}
			if l.GetWhy() != "" && l.GetWhy() != l.GetNote() {
				fmt.Fprintln(out, "damage: "+text.Line(l.GetWhy()))
			}
		case "training":
			fmt.Fprintf(out, "trains on: %s (fathom watch %s)\n", filesOf(l), l.GetJob())
		case follow.Again, follow.Aside:
			fmt.Fprintf(out, "%s: %s: %s\n", follow.Heading(l), filesOf(l), text.Line(l.GetWhy()))
		}
		for _, file := range l.GetFiles() {
			if why := file.GetHeldBack(); why != "" {
				fmt.Fprintf(out, "  %s: %s\n", text.Line(gate.Name(file.GetName())), text.Line(why))
			}
		}
	}
	for _, w := range f.GetWaiting() {
		fmt.Fprintf(out, "waits: %s\n", text.Line(gate.Name(w.GetName())))
	}
	if f.GetAside() > 0 {
		fmt.Fprintln(out, "A file that was set aside is tried again when it changes, or by: "+follow.RetryCommand(workdir, "FILE"))
	}
	return nil
}

// filesOf names the first file of a link, and counts the others.
func filesOf(l *proto.FollowLink) string {
	files := text.Line(gate.Name(l.GetFiles()[0].GetName()))
	if n := l.GetCount(); n > 1 {
		files += fmt.Sprintf(" and %d more", n-1)
	}
	return files
}
