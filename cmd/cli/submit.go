package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
)

func (a *app) newSubmit() *cobra.Command {
	var (
		f     controlFlags
		flags jobFlags
	)
	cmd := &cobra.Command{
		Use:   "submit JOB.yaml",
		Short: "Submit a job to a running cluster and print its name",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := flags.check(cmd); err != nil {
				return err
			}
			if err := flags.findModel(cmd.Context(), func(format string, args ...any) { fmt.Fprintf(a.err, format+"\n", args...) }); err != nil {
				return err
			}
			sets := flags.settings()
			if flags.follow {
				return a.submitFollowing(cmd.Context(), args[0], sets, &flags, &f)
			}
			s, err := a.sourceFor(args[0], sets, &flags)
			if err != nil {
				return err
			}
			printEscaped(a.err, s.guesses)
			j, given, err := train.ResolveJob(args[0], s.text, s.sets)
			if err != nil {
				return err
			}
			a.tellOf(j, train.ClusterNotices(j, given, false))
			return a.withControl(&f, func(c client.API) error {
				for _, one := range j.PerSeed() {
					if err := a.submit(cmd.Context(), c, one, f.output); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
	f.add(cmd)
	flags.add(cmd, fromAnywhere, publishesFollowed)
	return cmd
}

// submitFollowing lets a running cluster follow the files of a job.
func (a *app) submitFollowing(ctx context.Context, path string, sets []string, flags *jobFlags, f *controlFlags) error {
	if flags.publish == "" {
		return fault.Input(errors.New("--follow needs --publish: a directory or URL that the coordinator and the servers reach"))
	}
	s, err := a.sourceFor(path, sets, flags)
	if err != nil {
		return err
	}
	printEscaped(a.err, s.guesses)
	what, _, err := flags.followJob(path, s, false)
	if err != nil {
		return err
	}
	if err := s.keepGuesses(ctx, what.GetModels()); err != nil {
		return err
	}
	return a.withControl(f, func(c client.API) error {
		told, err := c.Follow(ctx, &proto.FollowRequest{Begin: what})
		if err != nil {
			return err
		}
		return a.printFollower(ctx, c, f.output, told)
	})
}

// submit hands over one job and prints its name.
func (a *app) submit(ctx context.Context, c client.API, j *job.Job, o output) error {
	name, err := c.Submit(ctx, j.JSON())
	if err != nil {
		return err
	}
	if o == outputJSON {
		return writeJSON(a.out, map[string]string{"job": name})
	}
	_, err = fmt.Fprintln(a.out, name)
	return err
}
