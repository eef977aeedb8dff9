package draft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Roles lists the keys of Options.Columns.
func Roles() []string { return []string{"user", "item", "time", "action"} }

var (
	userWords   = strings.Fields(`user uid customer cust visitor member client account buyer shopper reviewer listener reader player household session`)
	itemWords   = strings.Fields(`item iid product sku stock article movie film video track song artist book isbn asin game page content venue place poi business url`)
	actionNames = strings.Fields(`action event type eventtype eventname actiontype behavior behaviour behaviortype interaction interactiontype`)
)

// idOf returns the column whose name is the earliest of some words, perhaps followed by a word such as id.
func idOf(columns []*column, words []string) *column {
	for _, word := range words {
		for _, suffix := range []string{"id", "", "code", "key", "no", "number", "name"} {
			if i := slices.IndexFunc(columns, func(c *column) bool { return strings.Join(wordsOf(c.name), "") == word+suffix }); i >= 0 {
				return columns[i]
			}
		}
	}
	return nil
}

// findEvents gives the columns of an event log their roles.
func (d *Draft) findEvents(columns []*column, given map[string]string) (*job.Events, error) {
	free := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool { return slices.Contains(slices.Collect(maps.Values(given)), c.name) })
	first := func(test func(*column) bool) *column {
		if i := slices.IndexFunc(free, test); i >= 0 {
			return free[i]
		}
		return nil
	}
	clock, remark := findClock(columns, nil, func(c *column) bool { return c.name == given["action"] })
	if remark != "" && given["time"] == "" {
		d.remarks = append(d.remarks, remark)
	}
	guesses := []*column{idOf(free, userWords), idOf(free, itemWords),
		cmp.Or(clock, idOf(free, []string{"time", "timestamp", "ts"})),
		first(func(c *column) bool {
			return slices.Contains(actionNames, strings.Join(wordsOf(c.name), "")) && len(c.counts) > 1 && len(c.counts) <= manyValues
		})}
	e := new(job.Events)
	for i, to := range []*string{&e.User, &e.Item, &e.Time, &e.Action} {
		role := Roles()[i]
		switch name, named := given[role]; {
		case named && columnNamed(columns, name) == nil:
			return nil, fmt.Errorf("there is no column %q for the %s; the columns are %s", name, role, names(columns))
		case named:
			*to = name
		case guesses[i] != nil:
			*to = guesses[i].name
		case to == &e.Time && first(func(c *column) bool { return c.ambiguity() != "" }) != nil:
			return nil, errors.New(first(func(c *column) bool { return c.ambiguity() != "" }).ambiguity())
		case to == &e.Time && remark != "":
			return nil, errors.New(remark)
		case to != &e.Action:
			return nil, fmt.Errorf("no column of the event log looks like the %s: name it with --column %[1]s=NAME; the columns are %s", role, names(columns))
		}
	}
	return e, nil
}

// eventsHint is for data that could be an event log, and are not taken for one.
const eventsHint = "to recommend items from these users, items and times instead, add --events"

// proposeEvents returns a job if the user has asked for an event log, or if the data are one and have nothing like a label.
// Otherwise it reports whether they could be one.
func proposeEvents(ctx context.Context, t *dataset.Table, o Options) (_ *Draft, could bool, err error) {
	labelled := o.Label+o.Positive+o.Data.Weight+o.Data.Group != "" || len(o.Data.Valid)+len(o.Data.Test) > 0
	if labelled && o.Events {
		return nil, false, fault.Input(errors.New("an event log has no label, weights, groups or splits, because its newest events are held out: leave out those flags and files"))
	}
	var named []*column
	for _, name := range t.Columns {
		named = append(named, &column{name: name})
	}
	if labelled || !o.Events && (idOf(named, userWords) == nil || idOf(named, itemWords) == nil) {
		return nil, false, nil
	}
	columns, d := columnsOf(t, o.Data.Format), &Draft{data: o.Data}
	if remark := findDates(columns, &d.data); remark != "" {
		d.warn("%s", remark)
	}
	d.data.Events, err = d.findEvents(columns, o.Columns)
	if label, _, candidates := guessLabel(columns); !o.Events && (err != nil || label != nil || slices.ContainsFunc(candidates, (*column).flag)) {
		return nil, err == nil, nil
	} else if err != nil {
		return nil, false, fault.Input(err)
	}
	if err := d.findRepeats(ctx, t.Estimated); err != nil {
		return nil, false, err
	}
	return d, false, d.findItemFields(ctx, o.Types)
}

// repeatsMin is the share of repeated events from which a user's own items are recommended.
const repeatsMin = 0.01

// findRepeats reads all events of some pairs of user and item, because a sample of the lines would hide that pairs recur.
func (d *Draft) findRepeats(ctx context.Context, events int64) error {
	pairs, visits, data := map[[2]uint64]bool{}, map[[3]uint64]bool{}, d.data
	data.MaxBadRecords = math.MaxInt64
	bad, err := dataset.ReadEvents(ctx, data, job.Share{}, func(e dataset.Event) error {
		if pair := random.Word(e.User, e.Item); e.User != 0 && e.Item != 0 && pair%uint64(1+events/500_000) == 0 {
			pairs[[2]uint64{e.User, e.Item}], visits[[3]uint64{e.User, e.Item, uint64(e.Time)}] = true, true
		}
		return nil
	})
	if err == nil && bad > 0 {
		if _, err = dataset.ReadEvents(ctx, d.data, job.Share{}, func(dataset.Event) error { return nil }); len(visits) > 0 {
			d.warn("%d records are bad, the first at %v", bad, err)
			err = nil
		}
	}
	d.repeats = float64(len(visits)-len(pairs)) / float64(max(1, len(visits)))
	return err
}

// findItemFields makes the fields of the item's tower, its id first.
func (d *Draft) findItemFields(ctx context.Context, types map[string]string) error {
	id, columns := field{Field: job.Field{Name: d.data.Events.Item}}, []*column(nil)
	if len(d.data.Catalog) > 0 {
		catalog, err := dataset.Recognise(ctx, job.Data{Rules: d.data.Rules, Root: d.data.Root, Train: d.data.Catalog, Encoding: d.data.Encoding})
		var t *dataset.Table
		if err == nil {
			t, err = dataset.Look(ctx, catalog)
		}
		if err != nil {
			return fmt.Errorf("--catalog: %w", err)
		}
		columns = columnsOf(t, catalog.Format)
		if id.of = cmp.Or(columnNamed(columns, id.Name), columnNamed(columns, "id"), idOf(columns, itemWords)); id.of == nil {
			return fault.Input(fmt.Errorf("the catalog needs a column %q with the ids of the items; its columns are %s", id.Name, names(columns)))
		}
		id.Name = id.of.name
	}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		if columnNamed(columns, name) == nil || types[name] == typeBoth || types[name] == typeTime {
			return fault.Input(fmt.Errorf("--type %s: with an event log, it makes a column of the catalog numeric or categorical, or drops it", name))
		}
	}
	d.fields = []field{id}
	for _, c := range slices.DeleteFunc(columns, func(c *column) bool { return c == id.of }) {
		d.fields = append(d.fields, d.itemField(c, types[c.name])...)
	}
	return nil
}

// itemField keeps a column of the catalog if it says what items have in common.
func (d *Draft) itemField(c *column, kind string) []field {
	f, separator := field{Field: job.Field{Name: c.name}, of: c}, c.separator()
	if 5*len(slices.DeleteFunc(c.values(), func(t string) bool { return !strings.Contains(t, "|") })) > len(c.counts) {
		separator = "|"
	}
	switch {
	case kind == typeDrop:
		f = f.leave("by --type")
	case len(c.counts) < 2 || c.name == "":
		f = f.leave("it has no name, or does not vary")
	case c.vectorSize(kind == typeNumeric) > 0:
		return d.addVector(c)
	case c.lists() && !c.every(func(t string) bool { return !strings.Contains(t, "{") }):
		f = f.leave("objects, or lists with weights")
	case c.lists():
		f = c.listField(f)
	case kind == typeNumeric || kind == "" && c.numeric() && len(c.odd) == 0 && len(c.counts) > fewValues && c.hint() != idHint:
		f = f.asNumber()
	case separator != "" && separator != " ":
		f.Separator, f.why = separator, "several values for an item"
	case kind == "" && 2*len(c.counts) > c.present:
		f = f.leave("few items share a value")
	default:
		f = f.asCategory()
	}
	return []field{f}
}

func (d *Draft) repeatsRemark() string {
	if d.repeats < repeatsMin {
		return fmt.Sprintf("%.1f%% of the events repeat an item of their user, so items that a user has had are not recommended", 100*d.repeats)
	}
	return fmt.Sprintf("%.1f%% of the events repeat an item of their user, so such items are recommended again", 100*d.repeats)
}

func (d *Draft) roles() string {
	e := d.data.Events
	roles := fmt.Sprintf("user: %s, item: %s, time: %s", quote(e.User), quote(e.Item), quote(e.Time))
	if e.Action != "" {
		roles += ", action: " + quote(e.Action)
	}
	return roles
}

// writeEvents writes the rest of the job, from within spec.data.
func (d *Draft) writeEvents(w *writer) {
	if d.writeFiles(w); len(d.data.Catalog) > 0 {
		w.line(2, "catalog: "+list(d.data.Catalog))
	}
	w.line(2, "# The model stores the users' histories, which are personal data. Add histories: false to leave them out.")
	w.line(2, "events: {"+d.roles()+"}")
	var item []string
	for _, f := range slices.DeleteFunc(slices.Clone(d.fields), func(f field) bool { return f.left }) {
		item = append(item, f.Name)
	}
	for _, in := range d.data.Dense {
		item = append(item, in.Name)
	}
	w.line(2, "# "+d.repeatsRemark()+".")
	w.line(2, fmt.Sprintf("tasks: [{name: next, type: retrieval, item: %s, repeats: %t}]", list(item), d.repeats >= repeatsMin))
	d.writeDense(w)
	all := Draft{fields: append(slices.Clone(d.fields), field{Field: job.Field{Name: job.HistoryItems, Sequence: "history", Share: item[0]}, why: "the user's earlier items"})}
	all.fields[0].MinCount, all.fields[0].why = 3, "rare and new items share one embedding"
	if d.data.Events.Action != "" {
		all.fields = append(all.fields, field{Field: job.Field{Name: job.HistoryActions, Sequence: "history"}, why: "what the user did with them"})
	}
	all.writeFields(w)
	w.line(1, "model: {name: two_tower, history_length: 20, dropout: 0.2}")
}
