package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"
	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
)

func NewSubmit(a *app.App) *cobra.Command {
	var (
		f     app.ControlFlags
		flags app.JobFlags
	)
	cmd := &cobra.Command{
		Use:   "submit (JOB.yaml | DATA...)",
		Short: "Submit a job to a running cluster and print its name",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := flags.Complete(cmd); err != nil {
				return err
			}
			if err := flags.FindModel(cmd.Context(), a.Warnf); err != nil {
				return err
			}
			flags.MoreData = args[1:]
			sets := flags.Settings()
			if flags.Follow {
				return submitFollowing(cmd.Context(), a, args[0], sets, &flags, &f)
			}
			s, err := a.SourceFor(args[0], sets, &flags)
			if err != nil {
				return err
			}
			a.TellGuesses(s.Guesses)
			j, given, err := jobfile.Resolve(args[0], s.Text, s.Sets)
			if err != nil {
				return err
			}
			if flags.Publish != "" && len(j.PerSeed()) > 1 {
				return fault.Input(errors.New("--publish takes one model, and spec.train.seeds trains several: give one seed"))
			}
			request, err := publishing(args[0], s, &flags)
			if err != nil {
				return err
			}
			return a.WithControl(&f, func(c control.API) error {
				for _, one := range j.PerSeed() {
					request := protobuf.CloneOf(request)
					request.Spec = train.OnStandingCluster(one, given).JSON()
					if err := submitJob(cmd.Context(), a, c, request, f.Output); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
	f.Add(cmd)
	flags.AddWithData(cmd, "directory or "+app.PublishesJobs)
	return cmd
}

// submitFollowing lets a running cluster follow the files of a job.
func submitFollowing(ctx context.Context, a *app.App, path string, sets []string, flags *app.JobFlags, f *app.ControlFlags) error {
	if flags.Publish == "" {
		return fault.Input(errors.New("--follow needs --publish: a directory or URL that the coordinator and the servers reach"))
	}
	s, err := a.SourceFor(path, sets, flags)
	if err != nil {
		return err
	}
	a.TellGuesses(s.Guesses)
	what, _, err := flags.FollowJob(path, s, false)
	if err != nil {
		return err
	}
	if err := s.KeepGuesses(ctx, what.GetModels()); err != nil {
		return err
	}
	return a.WithControl(f, func(c control.API) error {
		told, err := c.Follow(ctx, &proto.FollowRequest{Begin: what})
		if err != nil {
			return err
		}
		return printFollower(a, f.Output, told, "")
	})
}

// publishing returns a request without its spec, which says where and how the job's model is published.
func publishing(path string, s shortjob.Whole, flags *app.JobFlags) (r *proto.SubmitRequest, err error) {
	r = &proto.SubmitRequest{Publish: flags.Publish, KeepModels: uint32(flags.Keep), ForcePublish: flags.Force}
	if r.Publish == "" {
		return r, nil
	}
	if !bucket.IsURL(r.Publish) {
		if r.Publish, err = filepath.Abs(r.Publish); err != nil {
			return nil, err
		}
	}
	r.JobFile, err = jobfile.Standalone(path, s.Text, s.Sets)
	return r, err
}

// submitJob hands over one job and prints its name.
func submitJob(ctx context.Context, a *app.App, c control.API, request *proto.SubmitRequest, o app.Output) error {
	name, err := enqueue(ctx, a, c, request)
	if err != nil {
		return err
	}
	if o == app.OutputJSON {
		return app.WriteJSON(a.Out, map[string]string{"job": name})
	}
	_, err = fmt.Fprintln(a.Out, name)
	return err
}

// enqueue submits a job whose model is to be kept, and prints the coordinator's warnings.
func enqueue(ctx context.Context, a *app.App, c control.API, request *proto.SubmitRequest) (name string, err error) {
	request.Keep = true
	reply, err := c.Enqueue(ctx, request)
	if err != nil {
		return "", err
	}
	a.Warn(reply.GetWarnings()...)
	return reply.GetJob(), nil
}
