package cli

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text"
)

// showFollower is servePage for a local follower. One that exits once it has caught up has a page only on request.
func showFollower(ctx context.Context, a *app.App, c control.API, dir string, f *runFlags) (stop func() error, err error) {
	if f.page == cluster.NoPage || f.page == "" && (f.once || f.output == app.OutputJSON) {
		return func() error { return nil }, nil
	}
	board := live.NewBoard(a.Now)
	stopPage, err := servePage(a, f, &live.Page{Board: board, Ask: c, After: "fathom follow " + text.Shell(dir) + " shows its history."})
	if err != nil {
		return nil, errors.Join(err, stopPage())
	}
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	watchers.Go(func() { board.WatchCluster(ctx, c) })
	watchers.Go(func() {
		board.WatchAlways(ctx, c, func(err error) { tellRun(a, f, "the page is not kept up to date: %v", err) })
	})
	return func() error {
		cancel()
		watchers.Wait()
		return stopPage()
	}, nil
}

// servePage shows a run in the browser, unless its flags say otherwise. stop ends that.
func servePage(a *app.App, f *runFlags, page http.Handler) (stop func() error, err error) {
	address := string(f.page)
	if address == "" {
		address = cluster.NoPage // programs look at nothing
		if f.output == app.OutputText {
			address = "127.0.0.1:0"
		}
	}
	none := func() error { return nil }
	if address == cluster.NoPage {
		return none, nil
	}
	s, err := live.Serve(address, page)
	if err != nil { // the model does not depend on it
		if f.output == app.OutputJSON {
			return none, app.WriteLine(a.Err, map[string]string{"event": "page", "error": err.Error()})
		}
		tellRun(a, f, "this run has no page (fathom page shows it, too): %v", err)
		return none, nil
	}
	if f.output == app.OutputJSON {
		return s.Close, app.WriteLine(a.Err, map[string]string{"event": "page", "url": s.URL})
	}
	tellRun(a, f, "watch it at %s", s.URL)
	return s.Close, nil
}
