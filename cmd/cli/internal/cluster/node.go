package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
)

func NewNode(a *app.App) *cobra.Command {
	return app.ParentOf(&cobra.Command{
		Use:   "node",
		Short: "Drain a parameter server before you stop it, or use it again",
	}, newDrain(a, false), newDrain(a, true))
}

// newDrain is drain, or undrain if undo.
func newDrain(a *app.App, undo bool) *cobra.Command {
	var (
		f    app.ControlFlags
		wait bool
	)
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Move all replicas off a parameter server while training continues",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.WithControl(&f, func(c control.API) error {
				n, err := c.Drain(cmd.Context(), args[0], undo)
				if wait && err == nil {
					n, err = awaitDrained(cmd.Context(), a, c, n)
				}
				if err != nil {
					return err
				}
				if f.Output == app.OutputJSON {
					return app.WriteJSON(a.Out, toNodeJSON(n))
				}
				switch {
				case undo:
					fmt.Fprintf(a.Out, "%s may hold replicas again\n", args[0])
				case n.GetReplicas() == 0:
					fmt.Fprintf(a.Out, "%s holds no replicas\n", args[0])
				default:
					fmt.Fprintf(a.Out, "%s is being drained of %d replicas; fathom nodes shows how many are left\n", args[0], n.GetReplicas())
				}
				return nil
			})
		},
	}
	if undo {
		cmd.Use, cmd.Short = "undrain NAME", "Let a drained parameter server hold replicas again"
	} else {
		cmd.Flags().BoolVar(&wait, "wait", false, "wait until the server holds no more replicas")
	}
	f.Add(cmd)
	return cmd
}

// drainPatience is how long no replica may move before people are told what may be
// missing.
const drainPatience = 30 * time.Second

// awaitDrained waits until a server holds no replicas, and says how many are left
// whenever that changes.
func awaitDrained(ctx context.Context, a *app.App, c control.API, n *proto.NodeStatus) (*proto.NodeStatus, error) {
	name, last, since, told := n.GetNode(), uint32(0), a.Now(), false
	for n.GetReplicas() > 0 {
		switch left := n.GetReplicas(); {
		case left != last:
			fmt.Fprintf(a.Err, "%s holds %d replicas\n", name, left)
			last, since, told = left, a.Now(), false
		case !told && a.Now().Sub(since) > drainPatience:
			fmt.Fprintf(a.Err, "%s still holds %d replicas: another server of its pool must have room for them, and each shard a leader (fathom nodes, fathom status)\n", name, left)
			told = true
		}
		if !ctxtime.Sleep(ctx, time.Second) {
			return nil, ctx.Err()
		}
		var err error
		if n, err = c.Drain(ctx, name, false); err != nil {
			return nil, err
		}
	}
	return n, nil
}
