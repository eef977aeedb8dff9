package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/show/follow"
	"github.com/fathom-train/fathom/coordinator/follower/caughtup"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/worker/report"
)

// standingPatience bounds the write of a follower's standing.
const standingPatience = time.Minute

// keepFollowing prints the events of a local follower, and stores its standing whenever that changes.
func keepFollowing(ctx context.Context, a *app.App, c control.API, dir string, o app.Output) error {
	var kept caughtup.Status
	return cluster.TellEvents(ctx, a, c, &follow.Events{Workdir: shownPath(dir)}, o, func(f *proto.Follower) (bool, error) {
		if f.GetCaughtUp() != nil && (kept.Of != f.GetNewest() || kept.Stuck != f.GetCaughtUp().GetStuckCount()) {
			kept = keepStanding(ctx, a, f)
		}
		return false, nil
	})
}

// keepStanding stores where a follower stands that has caught up. No model depends on that, so a failure is only a warning.
func keepStanding(ctx context.Context, a *app.App, f *proto.Follower) caughtup.Status {
	s := caughtup.Status{Of: f.GetNewest(), Stuck: f.GetCaughtUp().GetStuckCount()}
	days, err := report.DaysOf(f)
	s.NewestDay = newestDay(days, time.Now())
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, standingPatience)
		defer cancel()
		err = s.Write(ctx, f.GetModels())
	}
	if err != nil {
		a.Warnf("the servers' metrics of this follower are not up to date: %v", err)
	}
	return s
}

// newestDay is the time of the newest published day. One in the future has a wrong date, and would silence the alert for a table
// that has stopped growing.
func newestDay(days []report.Day, now time.Time) (newest time.Time) {
	// The date of a partition stands for its last second, and may be that of another time zone.
	latest := now.Add(48 * time.Hour)
	for _, d := range days {
		if d.Outcome == report.DayPublished && d.Time.After(newest) && d.Time.Before(latest) {
			newest = d.Time
		}
	}
	return newest
}

// ageOf continues FollowLine with the age of the newest day, if the records have times.
func ageOf(newest, now time.Time) string {
	if newest.IsZero() {
		return ""
	}
	said := "; its newest day is " + newest.Format(time.DateOnly)
	// The date of a partition stands for its last second, so at night yesterday has an age of hours.
	switch age := now.Sub(newest); {
	case age >= 48*time.Hour:
		return fmt.Sprintf("%s, %d days old", said, age/(24*time.Hour))
	case age >= 0:
		return fmt.Sprintf("%s, %d h old", said, age/time.Hour)
	}
	return said
}
