package processes

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
)

// A guest is a node that runs in the process of another node, its host. A local cluster starts both with one command line, such as
// fathom worker FLAGS -- ps FLAGS. The guest writes to standard output and the host to standard error, so each has its own log.

// guestOnly accepts no arguments but the command line of a guest with this role.
func guestOnly(role string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if cmd.ArgsLenAtDash() == 0 && len(args) > 0 && args[0] == role {
			return nil
		}
		return cobra.NoArgs(cmd, args)
	}
}

// divideOutput returns the App of a guest and the App of its host.
func divideOutput(a *app.App) (guest, host *app.App) {
	guest, host = new(*a), new(*a)
	guest.Err = a.Out
	host.Out = a.Err
	return guest, host
}

// runGuest runs the command of a guest, which runs its host, with the arguments that guestOnly has accepted.
func runGuest(ctx context.Context, guest *cobra.Command, args []string) error {
	if err := errors.Join(guest.ParseFlags(args[1:]), guest.ValidateRequiredFlags(), guest.ValidateFlagGroups()); err != nil {
		return fault.Input(fmt.Errorf("%s: %w", args[0], err))
	}
	guest.SetContext(ctx)
	return guest.RunE(guest, nil)
}
