package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
)

// noPage is the value of --page for none.
const noPage = "off"

// pageAddress is the flag --page: where on this machine a page is served.
type pageAddress string

// String, Set and Type make pageAddress a pflag.Value.
func (p *pageAddress) String() string { return string(*p) }

// Set accepts addresses that only this machine reaches: whoever reads along on a network would have the key.
func (p *pageAddress) Set(s string) error {
	if s != noPage {
		host, _, err := net.SplitHostPort(s)
		if err != nil {
			return err
		}
		if ip := net.ParseIP(host); host != "localhost" && !ip.IsLoopback() {
			return errors.New("the page is for this machine only: give 127.0.0.1:PORT, and reach it from another one by ssh -L PORT:127.0.0.1:PORT")
		}
	}
	*p = pageAddress(s)
	return nil
}

// Type is the flag's placeholder in the help.
func (p *pageAddress) Type() string { return "address" }

func (a *app) newPage() *cobra.Command {
	var f controlFlags
	address := pageAddress("127.0.0.1:0")
	cmd := &cobra.Command{
		Use:   "page",
		Short: "Show a cluster and its jobs in the browser, while they run",
		Long: `Show a cluster and its jobs in the browser, while they run.

The page is served until Ctrl-C, to this machine only, at an address that contains a
secret key. fathom run serves the same page for its own job.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withControl(&f, func(c control.API) (err error) {
				ctx, stop := context.WithCancel(cmd.Context())
				defer stop()
				board := live.NewBoard(a.now)
				kept, _ := a.runsDir() // without one there is nothing to compare with
				s, err := live.Serve(string(address), &live.Page{Board: board, Runs: kept, Ask: c})
				if err != nil {
					return fault.Input(err)
				}
				defer func() { err = errors.Join(err, s.Close()) }()
				fmt.Fprintln(a.out, s.URL)
				go board.WatchCluster(ctx, c)
				return board.WatchJobs(ctx, c)
			})
		},
	}
	f.addTarget(cmd)
	cmd.Flags().Var(&address, "page", "address at which to serve the page")
	return cmd
}

// watcher lets a coordinator serve the page, and returns what keeps it up to date: it asks the coordinator that
// leads, to which this one refers it.
func (a *app) watcher(p *process.Process, coordinator string) func(context.Context) {
	failed := func(err error) { p.Log.Warn("the page is not kept up to date", "error", err) } // nothing depends on it
	return func(ctx context.Context) {
		c, err := a.dial([]string{coordinator}, p.Identity)
		if err != nil {
			failed(err)
			return
		}
		defer func() { _ = c.Close() }() // nothing was sent that could be lost
		board := live.NewBoard(a.now)
		p.ServePage(&live.Page{Board: board, Ask: c})
		go board.WatchCluster(ctx, c)
		board.WatchAlways(ctx, c, failed)
	}
}

// showFollower is servePage for a local follower. One that exits once it has caught up has a page only on request.
func (a *app) showFollower(ctx context.Context, c control.API, dir string, f *runFlags) (stop func() error, err error) {
	if f.page == noPage || f.page == "" && (f.once || f.output == outputJSON) {
		return func() error { return nil }, nil
	}
	board := live.NewBoard(a.now)
	stopPage, err := a.servePage(f, &live.Page{Board: board, Ask: c, After: "fathom follow " + text.Shell(dir) + " shows its history."})
	if err != nil {
		return nil, errors.Join(err, stopPage())
	}
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	watchers.Go(func() { board.WatchCluster(ctx, c) })
	watchers.Go(func() {
		board.WatchAlways(ctx, c, func(err error) { a.tellRun(f, "the page is not kept up to date: %v", err) })
	})
	return func() error {
		cancel()
		watchers.Wait()
		return stopPage()
	}, nil
}

// servePage shows a run in the browser, unless its flags say otherwise. stop ends that.
func (a *app) servePage(f *runFlags, page http.Handler) (stop func() error, err error) {
	address := string(f.page)
	if address == "" {
		address = noPage // programs look at nothing
		if f.output == outputText {
			address = "127.0.0.1:0"
		}
	}
	none := func() error { return nil }
	if address == noPage {
		return none, nil
	}
	s, err := live.Serve(address, page)
	if err != nil { // the model does not depend on it
		if f.output == outputJSON {
			return none, writeLine(a.err, map[string]string{"event": "page", "error": err.Error()})
		}
		a.tellRun(f, "this run has no page (fathom page shows it, too): %v", err)
		return none, nil
	}
	if f.output == outputJSON {
		return s.Close, writeLine(a.err, map[string]string{"event": "page", "url": s.URL})
	}
	a.tellRun(f, "watch it at %s", s.URL)
	return s.Close, nil
}
