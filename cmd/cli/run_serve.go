package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/serve"
	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// With --serve, a follower also serves its models, and trains on the events that the server takes. These are their folder in
// its working directory, and the seconds between two updates unless the job says otherwise.
const (
	servedEventsDir = "events"
	servedInterval  = 300
)

// setsForServing returns the settings with which a job also follows the server's events.
func setsForServing(j *job.Job, dir string) ([]string, error) {
	if j.Spec.Data.Events == nil {
		return nil, fault.Input(errors.New("--serve is for an event log: for another job, run fathom serve --model on the working directory"))
	}
	files, err := json.Marshal(append(slices.Clone(j.Spec.Data.Train), filepath.Join(dir, servedEventsDir)))
	sets := []string{"spec.data.train=" + string(files)}
	if j.Spec.Data.Events.Interval == 0 {
		sets = append(sets, fmt.Sprint("spec.data.events.interval_seconds=", servedInterval))
	}
	return sets, err
}

// serveFollowed waits for the first model, and serves until ctx ends.
func serveFollowed(ctx context.Context, a *app.App, c control.API, j *job.Job, dir string, f *runFlags) error {
	followed, err := c.Following(ctx)
	for err == nil && followed.GetNewest() == "" {
		if !ctxtime.Sleep(ctx, cluster.FollowPause) {
			return ctx.Err()
		}
		followed, err = c.Following(ctx)
	}
	if err != nil {
		return err
	}
	cfg := serve.Config{Listen: f.serve, GRPC: "127.0.0.1:0", Local: true, Models: []serve.Source{{Location: followed.GetModels()}},
		Events: intake.Defaults, Log: slog.New(slog.NewTextHandler(a.Err, &slog.HandlerOptions{Level: slog.LevelWarn}))}
	cfg.Events.Folder = filepath.Join(dir, servedEventsDir)
	for _, file := range j.Spec.Data.Catalog {
		if !filepath.IsAbs(file) && !bucket.IsURL(file) {
			file = checkpoint.Join(j.Spec.Data.Root, file)
		}
		cfg.Catalog = append(cfg.Catalog, file)
	}
	s, err := serve.New(ctx, cfg)
	if err != nil {
		return err
	}
	address, _ := s.Addresses()
	tellRun(a, f, "%s: serving at http://%s, with events in %s", j.Metadata.Name, address, text.Line(cfg.Events.Folder))
	return s.Run(ctx)
}

// whileServing calls tell beside serveFollowed. Each ends the other.
func whileServing(ctx context.Context, a *app.App, c control.API, j *job.Job, dir string, f *runFlags, tell func(context.Context) error) error {
	if f.serve == "" {
		return tell(ctx)
	}
	both, stop := context.WithCancel(ctx)
	defer stop()
	served := make(chan error, 1)
	go func() {
		served <- serveFollowed(both, a, c, j, dir, f)
		stop()
	}()
	told := tell(both)
	stopped := both.Err() != nil
	stop()
	if err := <-served; err != nil && (stopped && ctx.Err() == nil || !errors.Is(err, context.Canceled)) {
		return err
	}
	return told
}
