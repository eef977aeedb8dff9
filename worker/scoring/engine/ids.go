package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// The towers of an event log read a user's history and an item's columns, and the model has both. So on every route a record
// needs only the two ids, in the columns of the log. The values that it brings take precedence.

// acceptIDs lets requests have the log's columns of the user and the item, and notes which columns they stand for.
func (m *Model) acceptIDs() {
	e := m.Data.Events
	m.values = m.values.WithExtra([]string{e.User, e.Item})
	unread := func(name string) []string { // a column of the catalog may have the same name
		if m.values.Kind(m.values.Column([]byte(name))) != request.ExtraColumn {
			return nil
		}
		return []string{name}
	}
	for _, column := range m.Data.TowerColumns(false) {
		m.sources[column] = unread(e.User)
	}
	id := m.Data.Fields[m.Data.ItemID()].Column
	for _, column := range m.Data.TowerColumns(true) {
		m.sources[column] = append([]string{id}, unread(e.Item)...)
	}
	m.sources[id] = unread(e.Item)
}

// Sources names the columns of ids from which the model can fill in a column.
func (m *Model) Sources(column string) []string { return m.sources[column] }

// Completes reports whether the request has the ids from which a column is filled in.
func (r *Request) Completes(column int) bool {
	return r.LooksUp(column) || slices.ContainsFunc(r.model.Sources(r.Columns()[column]), func(id string) bool { return r.Count(r.Column([]byte(id))) > 0 })
}

// Unfilled counts the records whose ids the model could not make use of.
type Unfilled struct {
	// Users have neither a history nor an id that has one. Items are not in the catalog, and lack some of its columns.
	Users, Items int64
	// Key is the column of the ids that a side table lacks, if Items counts such ids.
	Key string
}

// Warning is empty if there are none.
func (u Unfilled) Warning(m *Model) string {
	var all []string
	if u.Users > 0 {
		const warning = "%s of the records are scored as those of new users, because they have no %s, and no id in column %q that the model knows"
		all = append(all, fmt.Sprintf(warning, show.Grouped(u.Users), job.HistoryItems, m.Data.Events.User))
	}
	if u.Items > 0 && u.Key != "" {
		all = append(all, fmt.Sprintf("a side table lacks the %s of %s of the records, so its columns are missing there", u.Key, show.Grouped(u.Items)))
	} else if u.Items > 0 {
		all = append(all, fmt.Sprintf("the catalog lacks the item of %s of the records, so their other columns are missing", show.Grouped(u.Items)))
	}
	return strings.Join(all, "; ")
}

// Read calls add, which gives the request its records for Score or Towers. For the model of an event log, it then fills in what they
// lack, and sets Unfilled. live returns the events that a server has of a user, and may be nil.
func (r *Request) Read(live func(user string) []Event, add func() error) error {
	if r.model.Data.Events == nil {
		return add()
	}
	r.Keep()
	if err := add(); err != nil || r.N == 0 {
		return err
	}
	if r.Sent().Bytes() > request.SentBytesMax {
		return request.ErrTooManyValues
	}
	users := r.idsOf(job.HistoryItems)
	if err := r.fillItems(); err != nil {
		return err
	}
	if err := r.fillHistories(users, live); err != nil {
		return err
	}
	if r.Strict && r.Unfilled != (Unfilled{}) && r.filled {
		return errors.New(r.Unfilled.Warning(r.model))
	}
	return nil
}

// idsOf returns, for each record, the first id that it has among the sources of a column.
func (r *Request) idsOf(column string) []string {
	ids := make([]string, r.N)
	for _, source := range r.model.Sources(column) {
		from := r.Column([]byte(source))
		for record := range ids {
			ids[record] = cmp.Or(ids[record], r.Sent().Text(from, record))
		}
	}
	return ids
}

// fillItems gives the records the catalog's values of their items.
func (r *Request) fillItems() error {
	name := r.catalog.Columns[0]
	id, ids := r.Column([]byte(name)), r.idsOf(name)
	if cmp.Or(ids...) != "" { // the records have the id under the log's name for it
		for record := range ids {
			if !r.Sent().Lacks(id, record) {
				ids[record] = ""
			}
		}
		r.filled = true
		err := r.Refill(id, r.N, func(record int) (bool, error) {
			if ids[record] == "" {
				return false, nil
			}
			return true, r.Add(id, request.Text([]byte(ids[record])))
		})
		if err != nil {
			return err
		}
	}
	items, read := r.catalog.Lookup(r.model), r.model.Data.TowerColumns(true)
	for c, name := range items.Columns {
		if !slices.Contains(read, name) {
			items.Columns[c] = ""
		}
	}
	r.LookUp(items)
	return r.complete()
}

// complete fills in the columns that the records' keys stand for.
func (r *Request) complete() error {
	unlisted, key, err := r.Complete(r.N)
	if unlisted == 0 {
		return err
	}
	r.Unfilled.Items = int64(unlisted)
	if slices.ContainsFunc(r.sideTables, func(table *request.Lookup) bool { return table.Key == key }) {
		r.Unfilled.Key = key
	}
	if r.Strict {
		return errors.New(r.Unfilled.Warning(r.model))
	}
	return nil
}

// fillHistories gives the records without a history that of their user.
func (r *Request) fillHistories(ids []string, live func(user string) []Event) error {
	users, byID := make([]*User, r.N), map[string]*User{}
	items := r.Column([]byte(job.HistoryItems))
	for record, id := range ids {
		if !r.Sent().Lacks(items, record) {
			continue
		}
		if byID[id] == nil && id != "" {
			u := &User{ID: id}
			if live != nil {
				u.Live = live(id)
			}
			if err := r.recall(u); err != nil {
				return err
			}
			byID[id] = &User{Known: u.Known, history: u.history.Newest(r.model.log.towerEvents)}
		}
		users[record] = byID[id]
		if users[record] == nil || !users[record].Known {
			r.Unfilled.Users++
		}
	}
	if len(byID) == 0 {
		return nil
	}
	if len(byID) == 1 && !slices.Contains(users, nil) { // as a context, it is computed once
		users = users[:1]
	}
	r.filled = true
	for _, name := range r.model.Data.TowerColumns(false) {
		to := r.Column([]byte(name))
		err := r.Refill(to, len(users), func(record int) (bool, error) {
			if users[record] == nil {
				return false, nil
			}
			return true, users[record].history.AddColumnTo(r.Values, name)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
