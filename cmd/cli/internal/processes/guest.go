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

// runWithGuest runs a guest with the arguments that guestOnly has accepted, and its host once the guest's server is ready.
func runWithGuest[Server any](ctx context.Context, a *app.App, args []string,
	newGuest func(a *app.App, host func(context.Context, Server) error) *cobra.Command, runHost func(context.Context, *app.App, Server) error) error {
	forGuest, forHost := *a, *a
	forGuest.Err = a.Out
	forHost.Out = a.Err
	guest := newGuest(&forGuest, func(ctx context.Context, server Server) error { return runHost(ctx, &forHost, server) })
	if err := errors.Join(guest.ParseFlags(args[1:]), guest.ValidateRequiredFlags(), guest.ValidateFlagGroups()); err != nil {
		return fault.Input(fmt.Errorf("%s: %w", args[0], err))
	}
	guest.SetContext(ctx)
	return guest.RunE(guest, nil)
}
