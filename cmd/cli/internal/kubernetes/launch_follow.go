package kubernetes

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// attendFollower hands what is followed to a launched cluster, and reports what happens, if that is wanted, until
// nothing is followed any more.
func attendFollower(ctx context.Context, a *app.App, c *launch.Cluster, name string, f *launchFlags) error {
	var events follow.Events
	begun := false
	waits := func(why error) {
		fmt.Fprintf(a.Err, "%s: no progress is shown until a coordinator leads: %s\n", name, app.ErrorText(why))
	}
	return c.Attend(ctx, name, a.Dial, waits, func(ctx context.Context, control control.API) error {
		if !begun {
			told, err := control.Follow(ctx, &proto.FollowRequest{Begin: f.what})
			if err != nil {
				return err
			}
			begun = true
			fmt.Fprintln(a.Err, cluster.FollowLine(told))
		}
		if f.wait != waitDone {
			return nil
		}
		return cluster.TellEvents(ctx, a, control, &events, app.OutputText, func(*proto.Follower) (bool, error) { return false, nil })
	})
}
