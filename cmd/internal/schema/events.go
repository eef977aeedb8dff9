package schema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// Roles lists the keys of Options.Columns.
func Roles() []string { return []string{"user", "item", "time", "action"} }

var (
	userWords   = strings.Fields(`user uid customer cust visitor member client account buyer shopper reviewer listener reader player household session`)
	itemWords   = strings.Fields(`item iid product sku stock article movie film video track song artist book isbn asin game page content venue place poi business url`)
	actionNames = strings.Fields(`action event type eventtype eventname actiontype behavior behaviour behaviortype interaction interactiontype feedback feedbacktype activity activitytype`)
)

// idsOf returns the columns whose name is one of some words, perhaps followed by a word such as id. Earlier words come first.
func idsOf(columns []*column, words []string) (all []*column) {
	for _, word := range words {
		for _, suffix := range []string{"id", "", "code", "key", "no", "number", "name"} {
			for _, c := range columns {
				if strings.Join(wordsOf(c.name), "") == word+suffix {
					all = append(all, c)
				}
			}
		}
	}
	for _, c := range columns { // such as user_pseudo_id
		name := wordsOf(c.name)
		if len(name) == 3 && name[2] == "id" && len(all) > 0 && slices.Contains(words, name[0]) && !slices.Contains(things, name[1]) {
			all = append(all, c)
		}
	}
	return all
}

// idOf returns the first of idsOf, or nil.
func idOf(columns []*column, words []string) *column { return cmp.Or(idsOf(columns, words)...) }

// objectionToID says why the values of a column are not the users or the items of a log, or is empty. others could be that too.
func (c *column) objectionToID(others []*column) string {
	others = slices.DeleteFunc(slices.Clone(others), func(o *column) bool { return o == c || o.unique() || o.named(occasions...) })
	switch {
	case c.different < 2:
		return "it does not vary"
	case c.unique():
		return "it differs in nearly every event"
	case slices.ContainsFunc(others, func(o *column) bool { return 2*c.present < o.present }):
		return fmt.Sprintf("%.0f%% of its values are missing", 100-100*float64(c.present)/float64(len(c.codes)))
	case c.different <= manyValues && slices.ContainsFunc(others, func(o *column) bool { return 5*c.different <= o.different }):
		return fmt.Sprintf("it has only %d different values", c.different)
	}
	return ""
}

// findID returns the candidate for a role whose values fit, or the first if none does. It remarks on the others.
func (d *Draft) findID(role string, candidates []*column) *column {
	fitting := findColumn(candidates, func(c *column) bool { return c.objectionToID(candidates) == "" })
	found := cmp.Or(fitting, cmp.Or(candidates...))
	if found != nil && 2*found.present < len(found.codes) {
		d.tell("left out the events without %s, which are %.0f%% of all; choose another column with --column %s=NAME", quote(found.name), 100-100*float64(found.present)/float64(len(found.codes)), role)
	}
	var others []string
	for _, c := range candidates {
		switch not := c.objectionToID(candidates); {
		case c == found && not != "":
			d.askAbout(c.name, "is named like the %s, but %s. Name another column with --column %[1]s=NAME, or confirm it: --column %[1]s=%[3]s", role, not, text.Shell(c.name))
		case not != "":
			others = append(others, fmt.Sprintf("not %s, because %s", quote(c.name), not))
		case c != found:
			others = append(others, quote(c.name)+" would also do")
		}
	}
	if len(others) > 0 {
		d.tell("%s: %s; %s; choose with --column %[1]s=NAME", role, quote(found.name), strings.Join(others, "; "))
	}
	return found
}

// roleIDs is idsOf, or else the columns whose names end like an id of the role, such as clicked_item_id.
func roleIDs(columns []*column, words []string) []*column {
	if found := idsOf(columns, words); len(found) > 0 {
		return found
	}
	return slices.DeleteFunc(slices.Clone(columns), func(c *column) bool {
		name := wordsOf(c.name)
		return len(name) < 3 || name[len(name)-1] != "id" || !slices.Contains(words, name[len(name)-2])
	})
}

// findEvents gives the columns of an event log their roles. An empty name among those given says that there is no time, or no action.
func (d *Draft) findEvents(columns []*column, given map[string]string) (*job.Events, error) {
	free := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool { return slices.Contains(slices.Collect(maps.Values(given)), c.name) })
	clock, remark := findClock(columns, nil, func(c *column) bool { return c.name == given["action"] })
	if _, named := given["time"]; remark != "" && !named {
		d.remarks = append(d.remarks, remark)
	}
	id := func(role string, words []string) *column {
		if given[role] != "" {
			return nil
		}
		return d.findID(role, roleIDs(free, words))
	}
	guesses := []*column{id("user", userWords), id("item", itemWords),
		cmp.Or(clock, idOf(free, []string{"time", "timestamp", "ts"})),
		findColumn(free, func(c *column) bool {
			return slices.Contains(actionNames, strings.Join(wordsOf(c.name), "")) && c.different > 1 && c.different <= manyValues
		})}
	e := new(job.Events)
	for i, to := range []*string{&e.User, &e.Item, &e.Time, &e.Action} {
		role, optional := Roles()[i], to == &e.Time || to == &e.Action
		switch name, named := given[role]; {
		case named && name == "" && optional:
		case named && columnNamed(columns, name) == nil:
			return nil, fmt.Errorf("there is no column %q for the %s; the columns are %s", name, role, names(columns))
		case named:
			*to = name
		case guesses[i] != nil:
			*to = guesses[i].name
		case to == &e.Time && findColumn(free, func(c *column) bool { return c.ambiguity() != "" }) != nil:
			return nil, errors.New(findColumn(free, func(c *column) bool { return c.ambiguity() != "" }).ambiguity())
		case to == &e.Time && remark != "":
			return nil, fmt.Errorf(`%s, or train without a time with --clock ""`, remark)
		case !optional:
			return nil, fmt.Errorf("no column of the event log looks like the %s: name it with --column %[1]s=NAME; the columns are %s", role, names(columns))
		}
	}
	return e, nil
}

// eventsHint is for data that could be an event log, and are not taken for one.
const eventsHint = "to recommend items to users instead, add --events, and name their columns with --column ROLE=COLUMN if need be"

// untimedColumns is how many columns a table without a time may have and still pass for an event log: the user, the item and a count.
const untimedColumns = 3

// proposeEvents returns a job if the user has asked for an event log, or if the data are one and have nothing like a label.
// Otherwise it reports whether they could be one.
func proposeEvents(ctx context.Context, t *preview.Table, o Options) (_ *Draft, could bool, err error) {
	tabular := o.Data.Weight+o.Data.Group != "" || len(o.MoreLabels) > 0
	if tabular && o.Events {
		return nil, false, fault.Input(errors.New("an event log has no sample weights, no groups and at most one label: leave out those flags"))
	}
	var named []*column
	for _, name := range t.Columns {
		named = append(named, &column{name: name})
	}
	hasIDs := len(roleIDs(named, userWords)) > 0 && len(roleIDs(named, itemWords)) > 0
	if !o.Events && (tabular || o.Label+o.Positive != "" || !hasIDs) {
		return nil, false, nil
	}
	columns := slices.DeleteFunc(withoutAdded(columnsOf(t, o.Data.Format), t), func(c *column) bool { return c.joined })
	d := &Draft{data: o.Data, taken: map[string]bool{}}
	findDecimal(columns, &d.data)
	d.findDates(columns)
	d.data.Events, err = d.findEvents(columns, o.Columns)
	if !o.Events {
		label, _, candidates := guessLabel(columns)
		labelled := label != nil && label.different > 1 || slices.ContainsFunc(candidates, (*column).flag)
		if err != nil || labelled || d.data.Events.Time == "" && len(columns) > untimedColumns {
			return nil, err == nil, nil
		}
	}
	if err != nil {
		return nil, false, fault.Input(err)
	}
	return d, false, d.completeEvents(ctx, t, columns, o)
}

// completeEvents decides all else about a log whose user, item and time are known.
func (d *Draft) completeEvents(ctx context.Context, t *preview.Table, columns []*column, o Options) error {
	if err := d.takeCatalog(); err != nil {
		return fault.Input(err)
	}
	if err := d.findAction(columns, o); err != nil {
		return fault.Input(err)
	}
	if err := d.joinSplits(ctx, o); err != nil {
		return err
	}
	if err := d.readEvents(ctx, t.Estimated); err != nil {
		return err
	}
	if d.outcome != nil {
		d.describeOutcome()
	}
	all := slices.Clone(t.Columns)
	for _, c := range t.Unusable {
		all = append(all, c.Name)
	}
	d.describeUnread(all, columns)
	if err := d.findItemFields(ctx, columnNamed(columns, d.data.Events.Item), o.Types); err != nil {
		return err
	}
	return d.checkCatalog(ctx)
}

// roles returns the settings that name the log's columns.
func (d *Draft) roles() (m mapping) {
	e := d.data.Events
	for i, column := range []string{e.User, e.Item, e.Time, e.Action} {
		m.set(Roles()[i], column)
	}
	return m
}

// writeEvents writes the rest of the job, from within spec.data.
func (d *Draft) writeEvents(w *writer) {
	d.writeFiles(w)
	w.set(2, "catalog", d.data.Catalog)
	w.line(2, "# The model stores the users' histories, which are personal data. Add histories: false to leave them out.")
	if e := d.data.Events; e.Action == "" {
		w.line(2, fmt.Sprintf("events: {%s}", d.roles()))
	} else {
		w.line(2, "events:")
		for _, line := range d.roles() {
			w.line(3, line)
		}
		d.writeActions(w)
	}
	var item []string
	for _, f := range slices.DeleteFunc(slices.Clone(d.fields), func(f field) bool { return f.left }) {
		item = append(item, f.Name)
	}
	for _, in := range d.data.Dense {
		item = append(item, in.Name)
	}
	if len(item) == 0 { // a short job has its own fields and tasks
		return
	}
	w.line(2, "# "+d.repeatsRemark()+".")
	w.line(2, fmt.Sprintf("tasks: [{name: next, type: retrieval, item: %s, repeats: %t}]", list(item), d.repeats >= repeatsMin))
	d.writeDense(w)
	all := Draft{fields: append(slices.Clone(d.fields), field{Name: job.HistoryItems, Sequence: "history", Share: item[0], why: "the user's earlier items"})}
	all.fields[0].MinCount, all.fields[0].why = 3, "rare and new items share one embedding"
	if d.data.Events.Action != "" && d.outcome == nil {
		all.fields = append(all.fields, field{Name: job.HistoryActions, Sequence: "history", why: "what the user did with them"})
	}
	all.writeFields(w)
	w.line(1, "model: {name: two_tower, history_length: 20, dropout: 0.2}")
}
