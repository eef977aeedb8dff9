package events

import (
	"math"
	"slices"
)

// overlap counts the events of a warm start's log by whether the earlier model has trained on them.
// Measuring on those that it has would inflate the scores, and give the towers too much weight in the blend.
type overlap struct{ Known, New int64 }

// Stored is the history that a model has of a user.
type Stored struct {
	events map[Event]bool
	// horizon is the time up to which the history is no longer whole.
	horizon int64
}

// StoredOf takes the events in their stored order.
func StoredOf(history []Event) Stored {
	s := Stored{make(map[Event]bool, len(history)), math.MinInt64}
	for _, e := range history {
		e.Newest = false
		s.events[e] = true
	}
	if len(history) >= HistoryMax {
		s.horizon = math.MaxInt64
		for _, e := range Last(history, HistoryMax) {
			s.horizon = min(s.horizon, e.Time)
		}
	}
	return s
}

// Has reports whether the model has an event, or may have had it.
func (s Stored) Has(e Event) bool {
	e.Newest = false
	return s.events[e] || e.Time <= s.horizon
}

// drop removes the known events of the log from a user's events, which also hold the earlier history.
func (o *overlap) drop(events []Event) []Event {
	if !slices.ContainsFunc(events, func(e Event) bool { return e.Newest }) {
		return events
	}
	stored := StoredOf(slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Newest }))
	return slices.DeleteFunc(events, func(e Event) bool {
		if !e.Newest {
			return false
		}
		if stored.Has(e) {
			o.Known++
			return true
		}
		o.New++
		return false
	})
}
