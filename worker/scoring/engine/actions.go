package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
)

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
