package events

import (
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
)

// choice is what a user does with one item in one visit, such as a view and then its purchase. Records, counts and
// measurements are made of choices. It has the time of its first event, and the weight of its heaviest action.
type choice struct {
	Event
	weight float32
	// events has one of each action, and until is the time of the last one.
	events []Event
	until  int64
	// earlier is how many events come strictly before it, among those that choices returns.
	earlier int
}

// ActionWeights returns the weight of each of some actions. See job.Events.Weight.
func ActionWeights(actions []string, e *job.Events) []float32 {
	weights := make([]float32, len(actions))
	for i, action := range actions {
		weights[i] = e.Weight(action)
	}
	return weights
}

// Heaviest returns the weight of a choice with some events.
func Heaviest(events []Event, weights []float32) (weight float32) {
	for _, e := range events {
		weight = max(weight, weights[e.Action])
	}
	return weight
}

// choices returns the events of a sorted history that the model reads, and the choices that count.
func (w *piece) choices(user uint64, history []Event) (read []Event, all []choice) {
	latest := make(map[int32]int, len(history))
	basket := 0
	visit := eventlog.VisitPause(w.Span.From, w.Span.To)
	read = make([]Event, 0, len(history))
	all = make([]choice, 0, len(history))
	for _, e := range history {
		weight := w.weights[e.Action]
		if weight <= 0 {
			continue
		}
		e.Time = w.Span.at(e.Time)
		if len(read) > 0 && read[basket].Time != e.Time {
			basket = len(read)
		}
		read = append(read, e)
		i, again := latest[e.Item]
		if !again || e.Time-all[i].until > visit {
			i, latest[e.Item] = len(all), len(all)
			all = append(all, choice{Event: e, events: slices.Clip(Last(read, 1)), earlier: basket})
		}
		c := &all[i]
		c.weight, c.until = max(c.weight, weight), e.Time
		if !slices.ContainsFunc(c.events, func(had Event) bool { return had.Action == e.Action }) {
			c.events = append(c.events, e)
		}
	}
	_, heavy := w.Quotas[user]
	if _, lately := w.NewestQuotas[user]; !heavy && !lately {
		return read, all
	}
	return read, slices.DeleteFunc(all, func(c choice) bool {
		hash := hashOf(user, w.keys[c.Item], c.Time)
		return !w.Quotas.counts(user, hash) || c.Newest && !w.NewestQuotas.counts(user, hash)
	})
}

// kept is what is stored of a history: its newest events, and before them the last one of every other item and action. So a
// model knows all items of a user.
func kept(history []Event) []Event {
	if len(history) <= HistoryMax {
		return history
	}
	var all []Event
	has := map[Event]bool{}
	for _, e := range slices.Backward(history) {
		if kind := (Event{Item: e.Item, Action: e.Action}); len(all) < HistoryMax || !has[kind] {
			has[kind], all = true, append(all, e)
		}
	}
	slices.Reverse(all)
	return all
}
