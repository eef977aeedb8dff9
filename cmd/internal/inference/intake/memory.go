package intake

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// userMax is how many of a user's newest events are kept.
const userMax = 1000

// memory has the events by the keys of their users, each user's in the order of compare.
type memory struct {
	*Intake
	mu     sync.RWMutex
	byUser map[uint64][]engine.Event
	events int
}

func newMemory(in *Intake) *memory { return &memory{Intake: in, byUser: map[uint64][]engine.Event{}} }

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

// lacking returns those of a user's events that some model lacks, sorted and without duplicates.
func (m *memory) lacking(models []*engine.Model, user uint64, events []engine.Event) (all []engine.Event, err error) {
	for _, model := range models {
		some, err := model.Lacking(user, events)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	slices.SortFunc(all, m.compare)
	return slices.CompactFunc(all, func(a, b engine.Event) bool { return m.compare(a, b) == 0 }), nil
}

// add keeps the events that some of the models lack.
func (m *memory) add(models []*engine.Model, all []dataset.SentEvent) error {
	byUser := map[uint64][]engine.Event{}
	for _, e := range all {
		user := m.ids.Key(e.User)
		byUser[user] = append(byUser[user], engine.Event{Item: e.Item, Action: e.Action, Time: e.Time})
	}
	for user, events := range byUser {
		events, err := m.lacking(models, user, events)
		if err != nil {
			return err
		}
		m.insert(user, events)
	}
	return nil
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
	m.set(user, slices.Delete(own, 0, max(0, len(own)-userMax)))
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
	m.metrics.count("evicted", before-m.events)
	m.log.Warn("the memory for events is full, so those of the longest absent users count only with the next model: update the model more often, or raise --events-max",
		"evicted", before-m.events)
}

// prune keeps only the events that some of the models lack.
func (m *memory) prune(models []*engine.Model) (err error) {
	m.mu.RLock()
	users := slices.Collect(maps.Keys(m.byUser))
	m.mu.RUnlock()
	for i := 0; i < len(users) && err == nil; i++ {
		var events []engine.Event
		m.mu.Lock() // for one user at a time, so that requests go on
		if events, err = m.lacking(models, users[i], m.byUser[users[i]]); err == nil {
			m.set(users[i], events)
		}
		m.mu.Unlock()
	}
	return err
}
