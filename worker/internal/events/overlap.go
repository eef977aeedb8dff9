package events

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/text/show"
)

// overlap counts the events of a warm start's log by whether the earlier model has trained on them.
// Measuring on those that it has would inflate the scores, and give the towers too much weight in the blend.
type overlap struct{ Known, New int64 }

// drop removes the known events of the log from a user's events, which also hold the earlier history.
func (o *overlap) drop(events []Event) []Event {
	if !slices.ContainsFunc(events, func(e Event) bool { return e.Newest }) {
		return events
	}
	known, oldest := map[Event]bool{}, int64(math.MaxInt64)
	for _, e := range events {
		if !e.Newest {
			e.Newest = true // as the log would have it
			known[e], oldest = true, min(oldest, e.Time)
		}
	}
	truncated := len(known) >= HistoryMax
	return slices.DeleteFunc(events, func(e Event) bool {
		if !e.Newest {
			return false
		}
		if known[e] || truncated && e.Time <= oldest {
			o.Known++
			return true
		}
		o.New++
		return false
	})
}

// discount corrects the plan, which took all events of the log for new.
func (at *plan) discount(o overlap) error {
	if o.New == 0 {
		return inputError("the earlier model already has all %s events of the log: continue with files that have newer events, or train from scratch", show.Grouped(o.Known))
	}
	at.note(o.Known, "events that are skipped because the earlier model already has them")
	at.sample(o.New)
	return nil
}
