package scoring

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Event is something that a user has done with an item. Action may be empty.
type Event struct {
	Item, Action string
	// An event with a Time is merged with the stored history, and counts once if that has it. Others follow the history, in their order.
	Time time.Time
}

// addUser adds the record of a user. The result is nil unless the model is of an event log.
func addUser(r *engine.Request, user Record, fresh []Event) (*engine.User, error) {
	m := r.Model()
	if m.Data.Events == nil && len(fresh) > 0 {
		return nil, engine.ErrNoEvents
	} else if m.Data.Events == nil {
		return nil, addRecord(r, m.UserColumns(r.Catalog()), user)
	}
	u, err := m.UserOf(func(name string) ([]string, bool, error) {
		v := indirect(reflect.ValueOf(user[name]))
		values, err := texts(v)
		return values, v.IsValid(), err
	})
	if err != nil {
		return nil, err
	}
	if _, has := user[m.Data.Events.User]; !has && !u.Whole && len(user) > 0 {
		return nil, fmt.Errorf("there is no column %q: check its spelling, or set it to nil for a new user", m.Data.Events.User)
	}
	for _, e := range fresh {
		if e.Time.IsZero() {
			u.Add(e.Item, e.Action)
		} else {
			u.Timed = append(u.Timed, engine.Event{Item: e.Item, Action: e.Action, Time: e.Time.UnixMicro()})
		}
	}
	return u, r.AddUser(u)
}

// texts returns an id or a list of ids.
func texts(v reflect.Value) (all []string, err error) {
	if !v.IsValid() {
		return nil, nil
	} else if !isList(v) {
		v = reflect.ValueOf([]any{v.Interface()})
	}
	for i := range v.Len() {
		x, err := scalar(indirect(v.Index(i)))
		if err != nil {
			return nil, err
		}
		if x.Rounded() {
			return nil, errRounded
		}
		all = append(all, x.ID())
	}
	return all, nil
}

// KnowsUser reports whether the model is of an event log, and has the history of a user.
func (m *Model) KnowsUser(ctx context.Context, id string) (bool, error) {
	r, err := m.begin(ctx)
	if err != nil {
		return false, err
	}
	defer r.Close() // read only
	u := engine.User{ID: id}
	if r.Model().Data.Events != nil {
		err = r.AddUser(&u)
	}
	return u.Known, err
}
