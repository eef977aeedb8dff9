package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// addForPods is add for the commands that render pods. They publish any job, and their coordinators look --from up.
func (f *jobFlags) addForPods(cmd *cobra.Command) {
	f.add(cmd, "URL of the model to warm-start from: a checkpoint, an artifact or a model store", publishesJobs)
	f.addForce(cmd)
}

// checkForPods refuses flags that are given without a usable value, as by a variable that is not set.
func (f *jobFlags) checkForPods(cmd *cobra.Command) error {
	if cmd.Flags().Changed("from") {
		if err := request.InBucket(f.from, "--from needs the URL of a model in a bucket,"); err != nil {
			return err
		}
	}
	if cmd.Flags().Changed("publish") && !f.follow {
		return request.InBucket(f.publish, "--publish needs the URL of a bucket,")
	}
	return nil
}

// attendFollower hands what is followed to a launched cluster, and reports what happens, if that is wanted, until
// nothing is followed any more.
func (a *app) attendFollower(ctx context.Context, c *launch.Cluster, name string, f *launchFlags) error {
	var events follow.Events
	begun := false
	waits := func(why error) {
		fmt.Fprintf(a.err, "%s: no progress is shown until a coordinator leads: %s\n", name, errorText(why))
	}
	return c.Attend(ctx, name, a.dial, waits, func(ctx context.Context, control control.API) error {
		if !begun {
			told, err := control.Follow(ctx, &proto.FollowRequest{Begin: f.what})
			if err != nil {
				return err
			}
			begun = true
			fmt.Fprintln(a.err, followLine(told))
		}
		if f.wait != waitDone {
			return nil
		}
		return a.tellEvents(ctx, control, &events, outputText)
	})
}
