package intake

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// userMax is how many of a user's newest events are kept.
const userMax = 1000

// memory has the events by the keys of their users, each user's in the order of compare.
type memory struct {
	*setting
	mu     sync.RWMutex
	byUser map[uint64][]engine.Event
	events int
	// dropped counts the events that the limits have taken out since the models last counted all.
	dropped atomic.Int64
	// counting is held by add, and exclusively by recount, so that no event slips between the two.
	counting sync.RWMutex
}

func (m *memory) compare(a, b engine.Event) int {
	if a.Time != b.Time {
		return cmp.Compare(a.Time, b.Time)
	}
	return cmp.Or(cmp.Compare(m.ids.Key(a.Item), m.ids.Key(b.Item)), cmp.Compare(a.Action, b.Action))
}

func (m *memory) of(user uint64) []engine.Event {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(m.byUser[user])
}

// count tells the served models and a coming one, which may be nil, the events that each lacks. It returns those that any
// lacks, sorted and without duplicates.
func (m *memory) count(coming *engine.Model, byUser map[uint64][]engine.Event, anew bool) (map[uint64][]engine.Event, error) {
	all := make(map[uint64][]engine.Event, len(byUser))
	err := m.models(func(models []*engine.Model) (err error) {
		if coming != nil {
			models = append(models, coming)
		}
		for _, model := range models {
			lacking := make(map[uint64][]engine.Event, len(byUser))
			for user, events := range byUser {
				if lacking[user], err = model.Lacking(user, events); err != nil {
					return err
				}
				all[user] = append(all[user], lacking[user]...)
			}
			model.Count(lacking, anew)
		}
		return nil
	})
	for user, events := range all {
		slices.SortFunc(events, m.compare)
		all[user] = slices.CompactFunc(events, func(a, b engine.Event) bool { return m.compare(a, b) == 0 })
	}
	return all, err
}

// add keeps the events that a served model or the coming one lacks.
func (m *memory) add(coming *engine.Model, all []eventlog.SentEvent) error {
	byUser := map[uint64][]engine.Event{}
	for _, e := range all {
		user := m.ids.Key(e.User)
		byUser[user] = append(byUser[user], engine.Event{Item: e.Item, Action: e.Action, Time: e.Time})
	}
	m.counting.RLock()
	byUser, err := m.count(coming, byUser, false)
	for user, events := range byUser {
		m.insert(user, events)
	}
	m.counting.RUnlock()
	if n := m.dropped.Load(); err == nil && n > int64(m.Max/2) && m.dropped.CompareAndSwap(n, 0) { // which bounds the counts
		return m.recount(coming, false)
	}
	return err
}

func (m *memory) insert(user uint64, events []engine.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := m.byUser[user]
	for _, e := range events[max(0, len(events)-userMax):] {
		if at, has := slices.BinarySearchFunc(own, e, m.compare); !has {
			e.Item, e.Action = strings.Clone(e.Item), strings.Clone(e.Action) // they may point into a large buffer
			own = slices.Insert(own, at, e)
		}
	}
	surplus := max(0, len(own)-userMax)
	m.dropped.Add(int64(surplus + max(0, len(events)-userMax)))
	m.set(user, slices.Delete(own, 0, surplus))
	if m.events > m.Max {
		m.evict()
	}
}

// set replaces a user's events. The caller holds mu.
func (m *memory) set(user uint64, events []engine.Event) {
	m.events += len(events) - len(m.byUser[user])
	if m.byUser[user] = events; len(events) == 0 {
		delete(m.byUser, user)
	}
	m.metrics.held.Set(float64(m.events))
}

// evict frees a tenth of the memory, by the users who have been away longest. The caller holds mu.
func (m *memory) evict() {
	type visit struct {
		last int64
		user uint64
	}
	visits, before := make([]visit, 0, len(m.byUser)), m.events
	for user, events := range m.byUser {
		visits = append(visits, visit{events[len(events)-1].Time, user})
	}
	slices.SortFunc(visits, func(a, b visit) int { return cmp.Or(cmp.Compare(a.last, b.last), cmp.Compare(a.user, b.user)) })
	for i := 0; m.events > m.Max/10*9; i++ {
		m.set(visits[i].user, nil)
	}
	m.dropped.Add(int64(before - m.events))
	m.metrics.count("evicted", before-m.events)
	m.log.Warn("the memory for events is full, so those of the longest absent users count only with the next model: update the model more often, or raise --events-max",
		"evicted", before-m.events)
}

// recount lets the models count exactly what is in memory. With prune, it keeps only the events that some of them lack.
// Lists go on meanwhile, and new events wait.
func (m *memory) recount(coming *engine.Model, prune bool) error {
	m.counting.Lock()
	defer m.counting.Unlock()
	lacking, err := m.count(coming, m.byUser, true)
	if err != nil || !prune {
		return err
	}
	for user, events := range lacking {
		m.mu.Lock()
		m.set(user, events)
		m.mu.Unlock()
	}
	return nil
}
