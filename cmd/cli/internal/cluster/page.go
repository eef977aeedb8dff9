package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
)

// NoPage is the value of --page for none.
const NoPage = "off"

// PageAddress is the flag --page: where on this machine a page is served.
type PageAddress string

// String, Set and Type make PageAddress a pflag.Value.
func (p *PageAddress) String() string { return string(*p) }

// Set accepts addresses that only this machine reaches: whoever reads along on a network would have the key.
func (p *PageAddress) Set(s string) error {
	if s != NoPage {
		host, _, err := net.SplitHostPort(s)
		if err != nil {
			return err
		}
		if ip := net.ParseIP(host); host != "localhost" && !ip.IsLoopback() {
			return errors.New("the page is for this machine only: give 127.0.0.1:PORT, and reach it from another one by ssh -L PORT:127.0.0.1:PORT")
		}
	}
	*p = PageAddress(s)
	return nil
}

// Type is the flag's placeholder in the help.
func (p *PageAddress) Type() string { return "address" }

func NewPage(a *app.App) *cobra.Command {
	var f app.ControlFlags
	address := PageAddress("127.0.0.1:0")
	cmd := &cobra.Command{
		Use:   "page",
		Short: "Show a cluster and its jobs in the browser, while they run",
		Long: `Show a cluster and its jobs in the browser, while they run.

The page is served until Ctrl-C, to this machine only, at an address that contains a
secret key. fathom run serves the same page for its own job.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithControl(&f, func(c control.API) (err error) {
				ctx, stop := context.WithCancel(cmd.Context())
				defer stop()
				board := live.NewBoard(a.Now)
				kept, _ := a.RunsDir() // without one there is nothing to compare with
				s, err := live.Serve(string(address), &live.Page{Board: board, Runs: kept, Ask: c})
				if err != nil {
					return fault.Input(err)
				}
				defer func() { err = errors.Join(err, s.Close()) }()
				fmt.Fprintln(a.Out, s.URL)
				go board.WatchCluster(ctx, c)
				return board.WatchJobs(ctx, c)
			})
		},
	}
	f.AddTarget(cmd)
	cmd.Flags().Var(&address, "page", "address at which to serve the page")
	return cmd
}
