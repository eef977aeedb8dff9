package cli

import (
	"testing"
	"time"

	"github.com/fathom-train/fathom/worker/report"
)

func TestTheNewestDayIsPublishedAndNotInTheFuture(t *testing.T) {
	now := time.Date(2026, 3, 10, 3, 0, 0, 0, time.UTC)
	endOf := func(day int) time.Time { return time.Date(2026, 3, day, 23, 59, 59, 0, time.UTC) }
	days := []report.Day{
		{Time: endOf(8), Outcome: report.DayPublished},
		{Time: endOf(22), Outcome: report.DayPublished},
		{Time: endOf(9), Outcome: report.DayHeldBack},
	}
	if got := newestDay(days, now); !got.Equal(endOf(8)) {
		t.Errorf("the newest day is %v, want 8 March", got)
	}
	days = append(days, report.Day{Time: endOf(10), Outcome: report.DayPublished})
	if got := newestDay(days, now); !got.Equal(endOf(10)) {
		t.Errorf("the newest day is %v, want the partition of today", got)
	}
}
