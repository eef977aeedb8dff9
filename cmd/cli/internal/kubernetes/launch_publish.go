package kubernetes

import (
	"context"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text"
)

// handOver waits until the model of a finished job is published, prints its result, and then removes the cluster if --rm asks for it.
func handOver(ctx context.Context, a *app.App, c *launch.Cluster, done *proto.JobStatus, outage time.Duration, f *launchFlags) error {
	name := done.GetJob()
	if f.Launch.Publish == "" {
		err := cluster.PrintDone(a, app.OutputText, done)
		fmt.Fprintf(a.Err, "\nThe model is on the servers of the cluster. To get it, launch again with --publish URL, or run:\n  fathom export --on kubernetes -n %s --cluster %s --out DIR\n",
			text.Shell(c.Namespace()), name)
		return err
	}
	w := cluster.NewPublishWatch(f.Launch.Publish, f.timeout, outage)
	w.Force = f.Launch.ForcePublish
	fmt.Fprintf(a.Err, "\n%s: waits for the model to be published\n", name)
	var model string
	err := c.Attend(ctx, name, a.Dial, func(why error) {
		fmt.Fprintf(a.Err, "%s: no coordinator answers: %s\n", name, app.ErrorText(why))
	}, func(ctx context.Context, control control.API) (err error) {
		model, err = cluster.AwaitPublication(ctx, a, control, done, w)
		return err
	})
	if err := cluster.PrintDone(a, app.OutputText, done); err != nil {
		return err
	}
	if err != nil {
		return cluster.Unpublished(name, err, "launch again with --force-publish", "launch again once the cause is gone")
	}
	fmt.Fprintf(a.Out, "published %s\n", text.Line(model))
	if !f.remove {
		return nil
	}
	if err := deleteJob(ctx, a, c, name, true, true); err != nil {
		return fmt.Errorf("the model is published, but the cluster is not removed: %w", err)
	}
	return nil
}

// tellLater says where the model will be, to somebody who does not wait for it.
func tellLater(a *app.App, f *launchFlags) {
	switch {
	case f.Launch.Follow:
		fmt.Fprintln(a.Err, "fathom follow --on kubernetes shows what is trained on, or why nothing is")
	case f.Launch.Publish != "":
		fmt.Fprintf(a.Err, "the cluster will publish the model to %s; fathom status --on kubernetes shows when it has\n", text.Line(f.Launch.Publish))
	default:
		fmt.Fprintln(a.Err, "the model will stay on the servers: fathom export --on kubernetes fetches it, and so does another launch with --publish URL")
	}
}
