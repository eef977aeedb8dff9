package kubernetes

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
)

func NewRecover(a *app.App) *cobra.Command {
	var (
		yes, force bool
		timeout    time.Duration
	)
	cmd := operation("recover", "Continue a launched job from its checkpoints after most of etcd was lost",
		`Continue a launched job from its checkpoints after most members of etcd were lost
for good. If only a shard has lost most of its replicas, replace their pods as
fathom status says. The job then goes on from its newest checkpoint by itself.

The volumes of etcd and of the servers are deleted, and all pods are made again,
also those on nodes that do not respond. Make sure that these nodes are off. The
job then continues from its newest checkpoint and ends with the same model; without
checkpoints it starts from the beginning. A cluster that follows files continues
from its published models. Jobs that were added with fathom submit are forgotten.

If the lost nodes come back with their disks, nothing is lost and you do not need
this command.`, cobra.NoArgs,
		func(ctx context.Context, c *launch.Cluster, job string, _ []string) error {
			if !force {
				if err := needsRecovery(ctx, a, c, job); err != nil {
					return err
				}
			}
			if !yes {
				if err := confirm(a, job, fmt.Sprintf("Delete the volumes of job %s in namespace %s at %s, with all that was trained since its newest checkpoint?", job, c.Namespace(), c.Host())); err != nil {
					return err
				}
			}
			if err := c.Recover(ctx, job, timeout, func(line string) { fmt.Fprintln(a.Out, line) }); err != nil {
				return err
			}
			t := newPodTable(a.Err, a.Now)
			last, err := c.WaitServing(ctx, job, timeout, t.show)
			t.close()
			if err != nil {
				return err
			}
			next := "fathom status shows where it continues"
			if last.Over() {
				next = "its workers had ended: launch it again to get new ones"
			}
			fmt.Fprintf(a.Out, "job %s is recovered; %s\n", job, next)
			return warnOfNodes(ctx, a, c, job, last)
		})
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	cmd.Flags().BoolVar(&force, "force", false, "recover although etcd and all shards are in service")
	cmd.Flags().DurationVar(&timeout, "timeout", 15*time.Minute, "how long the old pods may take to end, and the new ones to become ready")
	return cmd
}

// needsRecovery refuses to throw away the state of a cluster that works.
func needsRecovery(ctx context.Context, a *app.App, c *launch.Cluster, job string) error {
	s, err := c.State(ctx, job)
	switch {
	case err != nil:
		return err
	case s.OnePod:
		return fault.Input(fmt.Errorf("job %s runs in one pod, which continues from its newest checkpoint by itself", job))
	case s.Mistake != "":
		return fault.Input(fmt.Errorf("nothing was deleted, because the volumes may be intact. Correct this first, or add --force: %s", s.Mistake))
	case !s.HasEtcdMajority():
		return nil
	}
	led := false
	err = c.Reach(ctx, job, a.Dial, func(control control.API) (err error) {
		led, err = launch.ShardsLed(ctx, control)
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("find out whether job %s needs a recovery (--force does not ask): %w", job, err)
	case led:
		return fault.Input(fmt.Errorf("etcd and all shards of job %s are in service, so nothing was deleted: fathom status says how to replace single pods, and --force recovers all the same", job))
	}
	return nil
}

// warnOfNodes tells of lost nodes, and of failure domains that hold a majority.
func warnOfNodes(ctx context.Context, a *app.App, c *launch.Cluster, job string, s launch.State) error {
	all, err := c.Warnings(ctx, job, s)
	cluster.PrintWarnings(a.Err, all)
	return err
}
