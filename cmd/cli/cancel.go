package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto/control"
)

func (a *app) newCancel() *cobra.Command {
	return a.controlCommand(&cobra.Command{
		Use:   "cancel JOB",
		Short: "Cancel a job",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c control.API, o output, job string) error {
		s, err := c.Cancel(ctx, job)
		if err != nil {
			return err
		}
		return a.printStatus(o, s)
	})
}
