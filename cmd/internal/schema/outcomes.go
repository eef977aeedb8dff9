package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A log of impressions or of votes has a label, which says whether the user has chosen the item. That column becomes the log's
// action, and its negative values get the weight 0.

// outcome is the label of an event log.
type outcome struct {
	*column
	positive func(text string) bool
	// guessed says that the column or its positive values could be meant in another way.
	guessed bool
}

// outcomeCounts are names of columns that count what a user has done with an item that was shown.
var outcomeCounts = strings.Fields(`clicks conversions purchases orders likes plays`)

// findAction decides which events are positive interactions. It starts from the action that findEvents has found, if any.
func (d *Draft) findAction(columns []*column, o Options) (err error) {
	e := d.data.Events
	_, given := o.Columns["action"]
	action := columnNamed(columns, e.Action)
	switch {
	case o.Label+o.Positive != "":
		d.outcome, err = namedOutcome(columns, cmp.Or(o.Label, o.Columns["action"]), o.Positive)
		if err == nil && given && d.outcome.name != e.Action {
			err = errors.New("the label of an event log is its action: give either --label or --column action=")
		}
	case !given:
		d.outcome, err = d.guessOutcome(columns, action != nil)
	}
	if err != nil {
		return err
	}
	if d.outcome == nil && action != nil && action.flag() {
		d.outcome = outcomeOf(action)
	}
	if d.outcome != nil {
		e.Action = d.outcome.name
	}
	return nil
}

// namedOutcome returns the one of --label and --positive-label.
func namedOutcome(columns []*column, name, positive string) (*outcome, error) {
	if c := columnNamed(columns, name); c != nil && positive == "" {
		if found := outcomeOf(c); found != nil {
			return found, nil
		}
	}
	l, err := findLabel(columns, name, positive, "", false)
	if err != nil {
		return nil, err
	}
	if l.task.Type != model.Binary {
		return nil, fmt.Errorf("the label of an event log says which events are positive interactions, and %q has the values %s: name the positive ones with --positive-label", l.name, l.examples())
	}
	return &outcome{column: l.column, positive: l.test()}, nil
}

// guessOutcome returns the label that a table would have, or nil. Beside an action, only a name makes a label.
func (d *Draft) guessOutcome(columns []*column, hasAction bool) (*outcome, error) {
	var named []*outcome
	for _, c := range columns {
		thumbs := c.called(ratings) && !c.numeric()
		if d.isFree(c) && (thumbs || c.called(slices.Concat(outcomes, outcomeCounts, labelNames[:2]))) {
			if found := outcomeOf(c); found != nil {
				named = append(named, found)
			}
		}
	}
	if len(named) == 1 {
		return named[0], nil
	}
	c, why, _ := guessLabel(columns)
	if c == nil && len(named) > 1 {
		return nil, fmt.Errorf("both %q and %q could say which events are positive interactions: name one with --label, or count all events with --column action=", named[0].name, named[1].name)
	}
	if c == nil || !d.isFree(c) || hasAction && why != byName {
		return nil, nil
	}
	found := outcomeOf(c)
	rated := c.called(ratings) && c.different > 2
	if found == nil || rated || found.guessed {
		return nil, nil
	}
	found.guessed = why != byName
	return found, nil
}

// isFree reports whether a column is not the user, the item or the time of the log.
func (d *Draft) isFree(c *column) bool {
	e := d.data.Events
	return c.name != e.User && c.name != e.Item && c.name != e.Time
}

// outcomeOf returns nil unless the values of a column tell the positive events from the others.
func outcomeOf(c *column) *outcome {
	values := c.values()
	isChoice := func(text string) bool { return proposedWeight(text) == 1 && !slices.Contains(missing, text) }
	switch yeses := count(values, isYes); {
	case len(values) == 1 && yeses == 1 && c.present < len(c.codes): // as after a left join with the clicks
		return &outcome{column: c, positive: isYes}
	case len(values) < 2 || len(values) > manyValues:
		return nil
	case yeses > 0 && yeses < len(values) && (c.numeric() || len(values) == 2):
		return &outcome{column: c, positive: isYes}
	case c.numeric():
		return nil
	case slices.ContainsFunc(values, isChoice) && slices.ContainsFunc(values, func(v string) bool { return !isChoice(v) }):
		return &outcome{column: c, positive: isChoice}
	case len(values) == 2:
		positive := cmp.Or(c.positiveOfTwo(), values[1]) // or else the rarer one
		// Without a negation, both may be interactions, as views and purchases are.
		sure := negates(values[0], values[1]) != negates(values[1], values[0])
		return &outcome{c, func(text string) bool { return text == positive }, !sure}
	}
	return nil
}

// weightOfAction returns the setting of an action, as the files spell it.
func (d *Draft) weightOfAction(action string) any {
	if d.outcome == nil {
		return proposedWeight(action)
	}
	if number, ok := dataset.DecimalPoint(action); ok && d.data.Decimal == "," {
		action = number
	}
	switch {
	case d.outcome.positive(action):
		return 1
	case proposedWeight(action) == job.ActionNever:
		return job.ActionNever
	}
	return 0
}

// describeOutcome says what the label does, and how to change that.
func (d *Draft) describeOutcome() {
	actions, _ := d.namedActions()
	positive := slices.DeleteFunc(actions, func(action string) bool { return d.weightOfAction(action) != 1 })
	for i, action := range positive {
		positive[i] = quote(action)
	}
	const advice = "--label and --positive-label choose others, and --column action= counts all events"
	d.tell("label %s: only the events with %s are positive interactions; %s", quote(d.outcome.name), some(positive, fewValues), advice)
	if d.outcome.guessed {
		const unsure = "has the values %s, and may say which events are positive interactions. If so: --label %s --positive-label VALUE. If all events are positive: --column action="
		d.askAbout(d.outcome.name, unsure, d.outcome.examples(), text.Shell(d.outcome.name))
	}
}

// unreadNamed bounds the names in the remark on the columns of a log that are left out.
const unreadNamed = 100

// describeUnread says what becomes of the log's other columns. It has all names, and the columns that can be read.
func (d *Draft) describeUnread(all []string, columns []*column) {
	e := d.data.Events
	var others []string
	for _, name := range all {
		if slices.Contains([]string{e.User, e.Item, e.Time, e.Action}, name) {
			continue
		}
		if why := columnNamed(columns, name).asFeedback(); why != "" && d.outcome == nil {
			d.tell("left out %s: %s", quote(name), why)
		} else {
			others = append(others, quote(name))
		}
	}
	if len(others) > 0 {
		const why = "a recommender reads only the user, the item, the time and the action of an event"
		d.tell("left out %s: %s", some(others, unreadNamed), why)
	}
}

// asFeedback says what it means that a label, a rating or a count is left out, and how to change that. It is empty for other columns, and for nil.
func (c *column) asFeedback() string {
	if c == nil || c.different < 2 {
		return ""
	}
	advice := "remove the other events from the files"
	if c.numeric() && c.different <= manyValues {
		advice = fmt.Sprintf("add --label %s --positive-label %q", quote(c.name), c.bound())
	}
	switch {
	case c.flag() && !c.named(attributes...), !c.numeric() && c.called(slices.Concat(labelNames, outcomes, ratings)):
		return fmt.Sprintf("all events are positive interactions, whatever it says; if it tells what users have chosen, add --label %s", quote(c.name))
	case !c.numeric():
		return ""
	case c.named(slices.Concat(ratings, labelNames[:2], []string{"ratings", "score", "vote"})...):
		return "all ratings count as positive interactions, also the lowest; to learn only from high ones, " + advice
	case c.hint() == amountHint, c.named(slices.Concat(outcomeCounts, []string{"playcount", "listens"})...):
		return fmt.Sprintf("an event counts the same whatever this number is, from %v to %v; to learn only from high ones, %s", c.min, c.max, advice)
	}
	return ""
}
