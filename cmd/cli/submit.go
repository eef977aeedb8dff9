package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
)

func (a *app) newSubmit() *cobra.Command {
	var (
		f      controlFlags
		sets   []string
		follow followFlags
	)
	cmd := &cobra.Command{
		Use:   "submit JOB.yaml",
		Short: "Submit a job to a running cluster and print its name",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := follow.check(cmd); err != nil {
				return err
			}
			if follow.on {
				return a.submitFollowing(cmd.Context(), args[0], sets, &follow, &f)
			}
			j, err := a.loadForCluster(args[0], sets, false)
			if err != nil {
				return err
			}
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
	addSets(cmd, &sets)
	addBudgets(cmd)
	follow.add(cmd, publishesFollowed)
	return cmd
}

// submitFollowing lets a running cluster follow the files of a job.
func (a *app) submitFollowing(ctx context.Context, path string, sets []string, follow *followFlags, f *controlFlags) error {
	if follow.publish == "" {
		return fault.Input(errors.New("--follow needs --publish: a directory or URL that the coordinator and the servers reach"))
	}
	what, _, err := a.followJob(path, sets, follow, false)
	if err != nil {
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

func addSets(cmd *cobra.Command, sets *[]string) {
	cmd.Flags().StringArrayVar(sets, "set", nil, "override a job setting, such as spec.train.epochs=2 (repeatable)")
}
