package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/control"
)

func NewCancel(a *app.App) *cobra.Command {
	return a.ControlCommand(&cobra.Command{
		Use:   "cancel JOB",
		Short: "Cancel a job",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c control.API, o app.Output, job string) error {
		s, err := c.Cancel(ctx, job)
		if err != nil {
			return err
		}
		return printStatus(a, o, s)
	})
}
