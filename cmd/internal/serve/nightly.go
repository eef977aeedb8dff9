package serve

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/coordinator/follower/caughtup"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/artifact"
)

// The metrics that a server exports for the follower of its store, which may run only at night.
var (
	stuckMetric     = describe("follower_stuck_periods", "Days or files that waited for a person when the store's follower last caught up.")
	newestDayMetric = describe("follower_newest_day_age_seconds", "Age of the newest records that the store's follower has published a model for.")
)

// watchFollower reads the follower's standing until ctx ends. The last one stays while the store cannot be read.
func (f *followed) watchFollower(ctx context.Context) {
	for failed := false; ctx.Err() == nil; {
		err := f.readFollower(ctx)
		if err != nil && !failed && ctx.Err() == nil {
			f.log.Warn("the metrics of the follower are not up to date", "model", f.name, "error", err)
		}
		failed = err != nil
		ctxtime.Sleep(ctx, listEvery)
	}
}

func (f *followed) readFollower(ctx context.Context) error {
	ctx, cancel := f.store.within(ctx)
	defer cancel()
	champion, _, err := artifact.Champion(ctx, f.store.pointer.Store)
	if err != nil {
		return err
	}
	s, err := caughtup.Read(ctx, champion.Location())
	if s == nil && err == nil && champion.Label != "" { // the current model was trained once, and the main line's follower tells of that
		s, err = caughtup.Read(ctx, champion.Store)
	}
	if err == nil {
		f.follower.Store(s)
	}
	return err
}

func (f *followed) collectFollower(to chan<- prometheus.Metric, model string) {
	s := f.follower.Load()
	if s == nil {
		return
	}
	send(to, stuckMetric, prometheus.GaugeValue, float64(s.Stuck), model)
	if !s.NewestDay.IsZero() {
		send(to, newestDayMetric, prometheus.GaugeValue, max(0, time.Since(s.NewestDay).Seconds()), model)
	}
}
