package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/blend"
	"github.com/fathom-train/fathom/worker/internal/events"
)

// eventLog is what the model of an event log has beside its towers.
type eventLog struct {
	counts *events.Counts
	users  events.Users
	ids    dataset.IDs
	// towerEvents is how many of a history the user's tower gets.
	towerEvents int
	free        func() error
}

func (l *eventLog) close() error {
	if l.free == nil {
		return nil
	}
	return l.free()
}

// loadEvents loads the counts, the histories and the catalog of the artifact.
func (m *Model) loadEvents(ctx context.Context, j *job.Job) (err error) {
	l, about := &m.log, &m.artifact.Manifest.About
	l.ids, l.towerEvents = dataset.IDsOf(m.Data), events.TowerEvents(j)
	if l.counts, err = events.LoadCounts(ctx, about, events.CountsFile); err != nil {
		return err
	}
	var file []byte
	if file, l.free, err = about.Load(ctx, events.UsersFile); err == nil {
		l.users, err = events.ParseUsers(file, l.counts)
	}
	if err == nil {
		err = m.readCatalog(ctx, m.Data.Records(about.AttachedAt))
	}
	m.own = m.Catalog
	return err
}

// User is one of an event log.
type User struct {
	ID string
	// Items and Actions are a history, oldest event first. Actions may be empty. Unless it is Whole, it follows the stored one.
	Items, Actions []string
	Whole          bool
	// AddUser sets Known if the model has a history of the ID, and lists the Items that it has never met in Unknown.
	Known   bool
	Unknown []string

	history events.History
	numbers []int32
}

// UserOf reads a user from the columns that a record has. column returns the values of one, and whether it is there.
func (m *Model) UserOf(column func(name string) ([]string, bool, error)) (*User, error) {
	u, name := new(User), m.Data.Events.User
	id, _, err := column(name)
	if u.ID = strings.Join(id, ""); err == nil && len(id) > 1 {
		err = errors.New("a user has one id")
	}
	if err == nil {
		name = job.HistoryItems
		u.Items, u.Whole, err = column(name)
	}
	if err == nil && u.Whole {
		name = job.HistoryActions
		u.Actions, _, err = column(name)
	}
	if err == nil && len(u.Actions) > 0 && len(u.Actions) != len(u.Items) {
		err = fmt.Errorf("it has %d events and %s has %d, but they lie side by side", len(u.Actions), job.HistoryItems, len(u.Items))
	}
	if err != nil {
		return nil, fault.Input(fmt.Errorf("column %q: %w", name, err))
	}
	return u, nil
}

// Add appends an event.
func (u *User) Add(item, action string) {
	u.Items, u.Actions = append(u.Items, item), append(u.actions(), action)
}

func (u *User) actions() []string {
	return append(u.Actions, make([]string, len(u.Items)-len(u.Actions))...)
}

// ErrNoEvents is the error of a request for what only the model of an event log has.
var ErrNoEvents = fault.Input(errors.New("user, events and explore need a model that was trained on an event log (docs/event-logs.md): give this one the user's columns"))

// AddUser adds a record to a request to the model of an event log.
func (r *Request) AddUser(u *User) error {
	l, b := &r.model.log, r.model.Catalog.blender
	stored, err := l.users.Find(l.ids.Key(u.ID))
	if err != nil {
		return err
	}
	if u.Known = len(stored) > 0; !u.Whole {
		u.history = l.counts.Named(u.history, stored)
		for _, e := range stored {
			u.numbers = append(u.numbers, e.Item)
		}
	}
	for _, id := range u.Items {
		if n, known := b.Number(id); known {
			u.numbers = append(u.numbers, n)
		} else if id != "" {
			u.Unknown = append(u.Unknown, id)
		}
	}
	u.history = events.History{Items: append(u.history.Items, u.Items...), Actions: append(u.history.Actions, u.actions()...)}
	r.N, r.users = len(r.users)+1, append(r.users, u)
	return u.history.AddTo(r.Values, l.towerEvents)
}

// Supplies reports whether the model gives a column of the user to its ranker. See User.Describe.
func (m *Model) Supplies(column string) bool {
	return m.Data.Events != nil && slices.Contains([]string{m.Data.Events.User, job.HistoryItems, job.HistoryActions}, column)
}

// Describe gives a ranker the id and the whole history of a user of the model, unless that is nil.
func (u *User) Describe(m *Model, ranker *Request) error {
	if u == nil {
		return nil
	}
	if id := slices.Index(ranker.Columns(), m.Data.Events.User); id >= 0 {
		if err := ranker.Add(id, dataset.Text([]byte(u.ID))); err != nil {
			return err
		}
	}
	return u.history.AddTo(ranker.Values, events.HistoryMax)
}

// blended returns the list of a user.
func (m *Model) blended(u *User, q blend.Query, explore int) []Hit {
	b := m.Catalog.blender
	q.History = u.numbers
	list := q.Order(b.Candidates(q), blend.WeightsOf(m.Data.Events))
	if explore == 0 {
		return list
	}
	seed := random.Word(m.log.ids.Key(u.ID), m.Step)
	for _, n := range u.numbers {
		seed = random.Word(seed, uint64(n))
	}
	return b.Explore(q, list, explore, seed)
}
