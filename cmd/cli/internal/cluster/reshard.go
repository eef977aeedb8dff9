package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/report"
)

func NewReshard(a *app.App) *cobra.Command {
	var f app.ControlFlags
	var shards int
	var wait bool
	cmd := &cobra.Command{
		Use:   "reshard [JOB]",
		Short: "Change the number of shards of a running job",
		Long: `Change the number of shards of a running job, for example after adding servers.

Training stops between two steps, a checkpoint is written, and the new shards start
from it on all servers that have joined. The trained model stays the same. The job
needs spec.checkpoint.dir. While it evaluates or searches, the change waits for the
next training step. With --follow, all later files are trained on the new shards too.`,
		Example: "  fathom reshard --shards 16\n  kubectl fathom reshard clicks",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("shards") && (shards < 1 || shards > job.ShardsMax) {
				return fault.Input(fmt.Errorf("--shards %d: want 1 to %d", shards, job.ShardsMax))
			}
			f.Cluster.Prefer(app.OptionalArg(args))
			return a.WithControl(&f, func(c control.API) error {
				s, err := c.Reshard(cmd.Context(), app.OptionalArg(args), shards)
				if err == nil && wait {
					s, err = awaitResharding(cmd.Context(), a, c, s)
				}
				if err != nil {
					return err
				}
				if f.Output == app.OutputJSON {
					return app.WriteJSON(a.Out, report.ReshardingOf(s))
				}
				if control.Ended(s.GetPhase()) && s.GetResharding().GetState() != proto.Resharding_STATE_DONE {
					_, err = fmt.Fprintf(a.Out, "the next file will be trained on %d shards\n", s.GetResharding().GetTo())
					return err
				}
				_, err = fmt.Fprintln(a.Out, report.ReshardingOf(s))
				return err
			})
		},
	}
	cmd.Flags().IntVar(&shards, "shards", 0, "number of shards (default: at least one per server, and more for large tables)")
	cmd.Flags().BoolVar(&wait, "wait", true, "wait until the job trains on the new shards")
	f.Add(cmd)
	return cmd
}

// awaitResharding returns the status of a job once its resharding is done, or is left to the job of the next file.
func awaitResharding(ctx context.Context, a *app.App, c control.API, s *proto.JobStatus) (*proto.JobStatus, error) {
	to, told := s.GetResharding().GetTo(), false
	over := errors.New("the resharding is over")
	err := c.Watch(ctx, control.NameOf(s), func(now *proto.JobStatus) error {
		s = now
		if r := s.GetResharding(); r.GetTo() != to || r.GetState() == proto.Resharding_STATE_DONE || r.GetState() == proto.Resharding_STATE_FAILED {
			return over
		}
		if !told && !control.Ended(s.GetPhase()) {
			told = true
			fmt.Fprintln(a.Err, text.Line(s.GetDetail()))
		}
		return nil
	})
	switch r := s.GetResharding(); {
	case err != nil && !errors.Is(err, over):
		return nil, err
	case r.GetTo() != to:
		return nil, fmt.Errorf("job %s is no longer to have %d shards: it was asked for another number, or has started again from a checkpoint", s.GetJob(), to)
	case r.GetState() == proto.Resharding_STATE_DONE:
		return s, nil
	case r.GetState() == proto.Resharding_STATE_FAILED:
		return nil, errors.New(report.ReshardingOf(s).String())
	}
	if f, err := c.Following(ctx); err == nil && strings.HasPrefix(s.GetJob(), f.GetName()+"-") {
		return s, nil
	}
	return nil, errors.New(strings.TrimSuffix(fmt.Sprintf("job %s has ended before it was resharded: %s", s.GetJob(), s.GetError()), ": "))
}
