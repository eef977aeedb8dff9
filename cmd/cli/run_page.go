package cli

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/report"
)

// showFollower is servePage for a local follower. One that exits once it has caught up has a page only on request.
func showFollower(ctx context.Context, a *app.App, board *live.Board, c control.API, dir string, f *runFlags) (end func(error) error, err error) {
	if f.page == cluster.NoPage || f.page == "" && (f.once || f.output == app.OutputJSON) {
		return noPage, nil
	}
	endPage, err := servePage(ctx, a, f, &live.Page{Board: board, Ask: c}, "fathom follow "+text.Shell(dir)+" shows its history.")
	if err != nil {
		return nil, endPage(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	watchers.Go(func() { board.WatchCluster(ctx, c) })
	watchers.Go(func() {
		board.WatchAlways(ctx, c, func(err error) { tellRun(a, f, "the page is not kept up to date: %v", err) })
	})
	return func(err error) error {
		cancel()
		watchers.Wait()
		return endPage(err)
	}, nil
}

func noPage(err error) error { return err }

// servePage shows a run in the browser, unless its flags say otherwise. end tells the open pages the command's error, or else
// the text done, and stops the server. It returns that error with its own.
func servePage(ctx context.Context, a *app.App, f *runFlags, page *live.Page, done string) (end func(error) error, err error) {
	address := string(f.page)
	if address == "" {
		address = cluster.NoPage // programs look at nothing
		if f.output == app.OutputText {
			address = "127.0.0.1:0"
		}
	}
	if address == cluster.NoPage {
		return noPage, nil
	}
	s, err := live.Serve(address, page)
	if err != nil { // the model does not depend on it
		if f.output == app.OutputJSON {
			return noPage, app.WriteLine(a.Err, map[string]string{"event": "page", "error": err.Error()})
		}
		tellRun(a, f, "this run has no page (fathom page shows it, too): %v", err)
		return noPage, nil
	}
	context.AfterFunc(ctx, func() { page.Board.End(bannerOf(ctx, ctx.Err(), done)) }) // a cluster may take long to stop
	end = func(err error) error {
		banner := bannerOf(ctx, err, done)
		banner.Final = true
		page.Board.End(banner)
		page.Board.AwaitViewers()
		return errors.Join(err, s.Close())
	}
	if f.output == app.OutputJSON {
		return end, app.WriteLine(a.Err, map[string]string{"event": "page", "url": s.URL})
	}
	tellRun(a, f, "watch it at %s", s.URL)
	return end, nil
}

// bannerOf tells on a page how a command ends. err is nil if the command is done.
func bannerOf(ctx context.Context, err error, done string) report.Banner {
	if err == nil {
		return report.Banner{State: "done", Text: done}
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
		err = cause
	}
	states := map[int]string{app.ExitInterrupted: "stopped", app.ExitGate: "held back"}
	return report.Banner{State: cmp.Or(states[app.ExitCode(err)], "failed"), Text: app.ErrorText(err)}
}
