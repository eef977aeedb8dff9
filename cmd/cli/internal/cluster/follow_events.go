package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
)

// FollowPause is the interval at which a follower's state is polled.
const FollowPause = time.Second

// TellEvents is TellEvents, and ends when a function of the follower's state says so or fails.
func TellEvents(ctx context.Context, a *app.App, c control.API, events *follow.Events, o app.Output, ends func(*proto.Follower) (bool, error)) error {
	for {
		f, err := c.Following(ctx)
		if app.IsNotFound(err) {
			fmt.Fprintln(a.Err, "no files are followed any more: fathom follow stop has ended it")
			return nil
		}
		if err != nil {
			return err
		}
		for _, e := range events.Since(f) {
			if e.Job != "" && !e.Earlier && e.Kind != follow.Note { // the job of a note has ended long ago
				if s, err := c.Status(ctx, e.Job); err == nil { // the scores are not worth an end
					events.Describe(&e, s)
					e.AddBudget(ctx, s)
				}
			}
			if o == app.OutputJSON {
				a.Warn(e.Warnings()...)
				if err := app.WriteLine(a.Out, e); err != nil {
					return err
				}
				continue
			}
			if lines := e.String(); lines != "" {
				fmt.Fprintln(progress.Prose(a.Out), lines)
			}
		}
		if done, err := ends(f); done || err != nil {
			return err
		}
		if !ctxtime.Sleep(ctx, FollowPause) {
			return ctx.Err()
		}
	}
}
