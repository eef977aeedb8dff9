package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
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
			if err := flags.checkOnly(cmd, "keep-models", "new-only"); err != nil {
				return err
			}
			if err := flags.findModel(cmd.Context(), a.warnf); err != nil {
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
			a.tellGuesses(s.Guesses)
			j, given, err := jobfile.Resolve(args[0], s.Text, s.Sets)
			if err != nil {
				return err
			}
			if flags.publish != "" && len(j.PerSeed()) > 1 {
				return fault.Input(errors.New("--publish takes one model, and spec.train.seeds trains several: give one seed"))
			}
			a.tellOf(j, jobfile.ClusterNotices(j, given, true)) // a job without a place is refused
			return a.withControl(&f, func(c control.API) error {
				for _, one := range j.PerSeed() {
					if err := a.submit(cmd.Context(), c, train.OnStandingCluster(one, given), flags.publish, f.output); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
	f.add(cmd)
	flags.add(cmd, fromAnywhere, "directory or "+publishesJobs)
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
	a.tellGuesses(s.Guesses)
	what, _, err := flags.followJob(path, s, false)
	if err != nil {
		return err
	}
	if err := s.KeepGuesses(ctx, what.GetModels()); err != nil {
		return err
	}
	return a.withControl(f, func(c control.API) error {
		told, err := c.Follow(ctx, &proto.FollowRequest{Begin: what})
		if err != nil {
			return err
		}
		return a.printFollower(f.output, told, "")
	})
}

// submit hands over one job and prints its name.
func (a *app) submit(ctx context.Context, c control.API, j *job.Job, models string, o output) error {
	if models != "" && !bucket.IsURL(models) {
		var err error
		if models, err = filepath.Abs(models); err != nil {
			return err
		}
	}
	name, err := a.enqueue(ctx, c, &proto.SubmitRequest{Spec: j.JSON(), Publish: models})
	if err != nil {
		return err
	}
	if o == outputJSON {
		return writeJSON(a.out, map[string]string{"job": name})
	}
	_, err = fmt.Fprintln(a.out, name)
	return err
}

// enqueue submits a job whose model is to be kept, and prints the coordinator's warnings.
func (a *app) enqueue(ctx context.Context, c control.API, request *proto.SubmitRequest) (name string, err error) {
	request.Keep = true
	reply, err := control.Enqueue(ctx, c, request)
	if err != nil {
		return "", err
	}
	a.warn(reply.GetWarnings()...)
	if reply.GetPublish() != request.GetPublish() {
		return "", fmt.Errorf("job %s is submitted, but its coordinator is too old to publish it: export the model when it is done, or upgrade the cluster", reply.GetJob())
	}
	return reply.GetJob(), nil
}
