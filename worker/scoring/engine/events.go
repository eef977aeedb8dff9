package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// eventLog is what the model of an event log has beside its towers.
type eventLog struct {
	counts *events.Counts
	users  events.Users
	about  events.About
	ids    dataset.IDs
	// from is the hash of the model that this one updates, or empty.
	from string
	// towerEvents is how many of a history the user's tower gets.
	towerEvents int
	free        func() error
	// live counts the events that a server has taken, and alsoRemoved has the removals of other versions. Both may be nil.
	live        atomic.Pointer[blend.Live]
	alsoRemoved atomic.Pointer[events.About]
	// listing is held while the catalog is given new items, of which listed are the last ones.
	listing sync.Mutex
	listed  []string
}

func (l *eventLog) close() error {
	if l.free == nil {
		return nil
	}
	return l.free()
}

// loadEvents loads the counts, the histories and the catalog of the artifact.
func (m *Model) loadEvents(ctx context.Context, j *job.Job, how Loader) (err error) {
	l, about := &m.log, &m.artifact.Manifest.About
	l.ids, l.towerEvents = dataset.IDsOf(m.Data), events.TowerEvents(j)
	if j.Spec.From != nil {
		l.from = j.Spec.From.StateHash
	}
	folder := &events.Folder{Location: about.AttachedAt, Files: about.Attached}
	if l.counts, err = folder.Counts(ctx, events.CountsFile); err != nil {
		return err
	}
	l.live.Store(blend.NewLive(l.counts))
	var file []byte
	if file, l.free, err = about.Load(ctx, events.UsersFile); err == nil {
		l.users, err = events.ParseUsers(file, l.counts)
	}
	if err == nil {
		l.about, err = folder.About(ctx)
	}
	if err == nil {
		m.own, err = m.ownItems(ctx, how.Before)
	}
	if err == nil && !how.Listed {
		m.Catalog, err = m.newCatalog(ctx, m.own)
	}
	return err
}

// User is one of an event log.
type User struct {
	ID string
	// Items and Actions are a history, oldest event first. Actions may be empty. Unless it is Whole, it follows the stored one.
	Items, Actions []string
	Whole          bool
	// Timed are events in any order, which are merged with the stored history. Live are those that a server has kept, which
	// count only together with the stored history.
	Timed, Live []Event
	// AddUser sets Known if there is a stored or live history of the ID, and lists the items that the model has never met in Unknown.
	Known   bool
	Unknown []string

	// history has the choices, and numbers their items. all has every event of an item that is known.
	history events.History
	numbers []int32
	all     []numbered
	// searches are those of the blend for the user's list.
	searches []blendSearch
}

// Event is one with its time, in microseconds since 1970.
type Event struct {
	Item, Action string
	Time         int64
}

// numbered is an event with the number of its item, which is -1 if that is not known.
type numbered struct {
	Event
	number int32
}

// History returns the items that the user has chosen, oldest first, once AddUser has merged them.
func (u *User) History() []string { return u.history.Items }

// HistoryActions returns the actions of History.
func (u *User) HistoryActions() []string { return u.history.Actions }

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

// CheckTimed returns an error if the model is of an event log without a time.
func (m *Model) CheckTimed() error {
	if !m.log.about.Span.Timed() {
		return events.ErrUntimed
	}
	return nil
}

// AddUser adds a record to a request for lists, to the model of an event log.
func (r *Request) AddUser(u *User) error {
	if err := r.recall(u); err != nil {
		return err
	}
	r.N, r.users = len(r.users)+1, append(r.users, u)
	return u.history.AddTo(r.Values, r.model.log.towerEvents)
}

// recall merges the stored history of a user with the events that the user brings. All routes go from an id to a history this way.
func (r *Request) recall(u *User) error {
	if err := r.model.CheckTimed(); err != nil && len(u.Timed) > 0 {
		return fault.Input(fmt.Errorf("events: %w: send them without a time", err))
	}
	if err := r.model.checkActions(u); err != nil {
		return err
	}
	l, b := &r.model.log, r.catalog.blender
	key := l.ids.Key(u.ID)
	stored, err := l.users.Find(key)
	if err != nil {
		return err
	}
	if r.model.Removes(key) {
		stored, u.Live = nil, nil
	}
	u.Known = len(stored)+len(u.Live) > 0
	for i, action := range u.actions() {
		u.all = append(u.all, numbered{Event{Item: u.Items[i], Action: action}, -1})
	}
	if u.Whole {
		u.all = append(u.all, l.merged(key, nil, u.Timed, b)...)
	} else {
		u.all = append(l.merged(key, stored, slices.Concat(u.Live, u.Timed), b), u.all...)
	}
	for i := range u.all {
		e, known := &u.all[i], true
		plain := e.number < 0 && e.Action == "" // an item that a request names without an action is a choice
		if e.number < 0 {
			e.number, known = b.Number(e.Item)
		}
		if !known {
			if e.number = -1; e.Item != "" {
				u.Unknown = append(u.Unknown, e.Item)
			}
		}
		if !plain && r.model.Data.Events.Weight(e.Action) <= 0 {
			continue
		}
		u.history = events.History{Items: append(u.history.Items, e.Item), Actions: append(u.history.Actions, e.Action)}
		if known {
			u.numbers = append(u.numbers, e.number)
		}
	}
	return nil
}

// lacking returns the events that a stored history does not have.
func (l *eventLog) lacking(stored []events.Event, fresh []Event, b *blend.Blender) []Event {
	if len(fresh) == 0 || len(stored) == 0 {
		return slices.Clone(fresh)
	}
	history := events.StoredOf(stored)
	return slices.DeleteFunc(slices.Clone(fresh), func(e Event) bool {
		item, listed := b.Number(e.Item)
		action, logged := slices.BinarySearch(l.counts.Actions, e.Action)
		if !listed || !logged {
			item = -1
		}
		return history.Has(events.Event{Time: e.Time, Item: item, Action: uint16(action)})
	})
}

// merged returns the history that an update with some fresh events would store.
func (l *eventLog) merged(user uint64, stored []events.Event, fresh []Event, b *blend.Blender) []numbered {
	all, outside := make([]numbered, len(stored), len(stored)+len(fresh)), 0
	for i, e := range stored {
		all[i] = numbered{Event{l.counts.ID(e.Item), l.counts.Actions[e.Action], e.Time}, e.Item}
		if l.about.Span != nil && l.about.Span.Outside(e.Time) { // these come first, whatever their times say
			outside = i + 1
		}
	}
	for _, e := range l.lacking(stored, fresh, b) {
		all = append(all, numbered{e, -1})
	}
	if len(all) == len(stored) {
		return all
	}
	compare := func(a, b numbered) int {
		if a.Time != b.Time {
			return cmp.Compare(a.Time, b.Time)
		}
		return cmp.Or(events.CompareInBasket(user, l.ids.Key(a.Item), l.ids.Key(b.Item)), cmp.Compare(a.Action, b.Action))
	}
	slices.SortStableFunc(all[outside:], compare)
	return slices.CompactFunc(all, func(a, b numbered) bool { return compare(a, b) == 0 })
}

// hidden returns the places of the items that a user never gets, or has met with one of some actions.
func (r *Request) hidden(u *User, actions []string) map[int]bool {
	places := map[int]bool{}
	for _, e := range u.all {
		if e.number >= 0 && (r.model.Data.Events.Weight(e.Action) < 0 || slices.Contains(actions, e.Action)) {
			places[r.catalog.blender.Place(e.number)] = true
		}
	}
	return places
}

// Lacking returns those of a user's events that the model of an event log does not have yet. A removed user has none. The
// user is a key of dataset.IDs.
func (m *Model) Lacking(user uint64, fresh []Event) ([]Event, error) {
	if m.Removes(user) {
		return nil, nil
	}
	stored, err := m.log.users.Find(user)
	return m.log.lacking(stored, fresh, m.CurrentCatalog().blender), err
}

// Removes reports whether the model was trained or told to forget a user.
func (m *Model) Removes(user uint64) bool {
	also := m.log.alsoRemoved.Load()
	return m.log.about.Removes(user) || also != nil && also.Removes(user)
}

// Removed returns the ascending keys of the users whom the model was trained to forget.
func (m *Model) Removed() []uint64 { return m.log.about.Removed }

// Remove lets the model answer without the histories of more users. Their keys ascend, and replace those of an earlier call.
func (m *Model) Remove(users []uint64) { m.log.alsoRemoved.Store(&events.About{Removed: users}) }

// Revived warns if the model lacks a removal of the one that it replaces. Otherwise it is empty.
func (m *Model) Revived(before *Model) string { return events.Revived(before.log.about, m.log.about) }

// Continues reports whether the model is an update of another one, and so has all its events.
func (m *Model) Continues(other *Model) bool { return m.log.from != "" && m.log.from == other.Hash }

// LogEnd returns the time of the log's newest events, and whether its times are dates. For a model of release 0.4, it returns
// an earlier time.
func (m *Model) LogEnd() (end int64, clock bool) {
	if span := m.log.about.Span; span != nil {
		return span.To, span.Clock()
	}
	if m.log.users.Len() > 0 {
		if history, err := m.log.users.At(0); err == nil && len(history) > 0 { // a request reports the damage
			return history[0].Time, events.Span{To: history[0].Time}.Clock()
		}
	}
	return 0, true
}

// Actions lists those that the log or the job has, in ascending order.
func (m *Model) Actions() []string {
	if m.Data.Events == nil {
		return nil
	}
	all := slices.AppendSeq(slices.Clone(m.log.counts.Actions), maps.Keys(m.Data.Events.Actions))
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(action string) bool { return action == "" })
}

// Supplies reports whether the model gives a column of the user to its ranker. See User.Describe.
func (m *Model) Supplies(column string) bool {
	return m.Data.Events != nil && slices.Contains([]string{m.Data.Events.User, job.HistoryItems, job.HistoryActions}, column)
}

// Describe gives a ranker the id, the whole history and the candidates of a user of the model, unless that is nil.
func (u *User) Describe(m *Model, ranker *Request) error {
	if u == nil {
		return nil
	}
	ranker.ranked = u
	if id := slices.Index(ranker.Columns(), m.Data.Events.User); id >= 0 {
		if err := ranker.Add(id, request.Text([]byte(u.ID))); err != nil {
			return err
		}
	}
	return u.history.AddTo(ranker.Values, events.HistoryMax)
}

// seedOf draws the new items that a user gets to see. They change with the history and the model.
func (m *Model) seedOf(u *User) uint64 {
	seed := random.Word(m.log.ids.Key(u.ID), m.Step)
	for _, n := range u.numbers {
		seed = random.Word(seed, uint64(n))
	}
	return seed
}

// CheckAction refuses an action that neither the model's event log nor its job has. It would count as a positive interaction,
// also if it is a misspelled "dislike". A model whose log has no actions reads none.
func (m *Model) CheckAction(action string) error {
	e := m.Data.Events
	_, logged := slices.BinarySearch(m.log.counts.Actions, action)
	_, listed := e.Actions[action]
	if logged || listed || action == "" || e.Action == "" {
		return nil
	}
	return fault.Input(fmt.Errorf("the model does not know the action %.40q: send one of its actions (%.200s), or list the new one in spec.data.events.actions",
		action, cmp.Or(strings.Join(m.Actions(), ", "), "none")))
}

// checkActions checks the actions of the events that a user brings along.
func (m *Model) checkActions(u *User) (err error) {
	for _, action := range u.Actions {
		err = cmp.Or(err, m.CheckAction(action))
	}
	for _, e := range u.Timed {
		err = cmp.Or(err, m.CheckAction(e.Action))
	}
	return err
}
