package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

func (a *app) newNode() *cobra.Command {
	return parentOf(&cobra.Command{
		Use:   "node",
		Short: "Drain a parameter server before you stop it, or use it again",
	}, a.newDrain(false), a.newDrain(true))
}

// newDrain is drain, or undrain if undo.
func (a *app) newDrain(undo bool) *cobra.Command {
	var (
		f    controlFlags
		wait bool
	)
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Move all replicas off a parameter server while training continues",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withControl(&f, func(c control.API) error {
				n, err := c.Drain(cmd.Context(), args[0], undo)
				if wait && err == nil {
					n, err = a.awaitDrained(cmd.Context(), c, n)
				}
				if err != nil {
					return err
				}
				if f.output == outputJSON {
					return writeJSON(a.out, toNodeJSON(n))
				}
				switch {
				case undo:
					fmt.Fprintf(a.out, "%s may hold replicas again\n", args[0])
				case n.GetReplicas() == 0:
					fmt.Fprintf(a.out, "%s holds no replicas\n", args[0])
				default:
					fmt.Fprintf(a.out, "%s is being drained of %d replicas; fathom nodes shows how many are left\n", args[0], n.GetReplicas())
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
	f.add(cmd)
	return cmd
}

// drainPatience is how long no replica may move before people are told what may be
// missing.
const drainPatience = 30 * time.Second

// awaitDrained waits until a server holds no replicas, and says how many are left
// whenever that changes.
func (a *app) awaitDrained(ctx context.Context, c control.API, n *proto.NodeStatus) (*proto.NodeStatus, error) {
	name, last, since, told := n.GetNode(), uint32(0), a.now(), false
	for n.GetReplicas() > 0 {
		switch left := n.GetReplicas(); {
		case left != last:
			fmt.Fprintf(a.err, "%s holds %d replicas\n", name, left)
			last, since, told = left, a.now(), false
		case !told && a.now().Sub(since) > drainPatience:
			fmt.Fprintf(a.err, "%s still holds %d replicas: another server of its pool must have room for them, and each shard a leader (fathom nodes, fathom status)\n", name, left)
			told = true
		}
		err := pause(ctx, time.Second)
		if err == nil {
			n, err = c.Drain(ctx, name, false)
		}
		if err != nil {
			return nil, err
		}
	}
	return n, nil
}

// pause waits, or returns why it must not.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
