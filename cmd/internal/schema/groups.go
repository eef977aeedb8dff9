package schema

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
)

// graded reports whether a label says how relevant the records of a group are.
func (c *column) graded() bool {
	counts := c.called(outcomes) && c.mostlyZero()
	classes := c.hint() == idHint || c.named(classWords...)
	return c.numeric() && c.whole && c.different > 2 && c.min >= 0 && c.max <= eval.GradeMax && !counts && !classes
}

// asGrades returns the label of a column that is graded.
func (c *column) asGrades(why string) *label {
	return &label{column: c, why: why, grades: true, task: job.Task{Type: model.Regression}}
}

// groupField decides whether the column of the groups is a feature too. dropUnknown leaves it out if its values do not recur.
func (d *Draft) groupField(c *column, s *sample) field {
	f := field{Name: c.name, of: c}
	const remedy = "%s; --type %s=categorical keeps it"
	switch {
	case c.ofAnswer():
		return f.leave("it names the logged lists")
	case s.group != nil:
		return f.leave(remedy, "whole groups are held out, so validation has only new values", quote(c.name))
	case c.records > int64(len(c.codes)) && inRuns(c.codes):
		return f.leave(remedy, "each group is in one place, as a request is", quote(c.name))
	}
	return f.asCategory()
}

// A listwise term has helped where a group has at least listMin records, and on average at most clicksMax positives if it has any.
const listMin, clicksMax = 4, 1.5

// proposeListwise adds the listwise term for requests with about one click.
func (d *Draft) proposeListwise(group *column) {
	if group == nil || 50*group.present < 49*len(group.codes) || d.label.task.Type != model.Binary {
		return
	}
	lists := len(slices.Compact(slices.Clone(group.codes)))
	clicked, clicks := map[int32]bool{}, 0
	for r, positive := range mapped(d.label.column, nil, d.label.test()) {
		if positive {
			clicked[group.codes[r]] = true
			clicks++
		}
	}
	size := len(group.codes) / lists
	if size < listMin || float64(clicks) > clicksMax*float64(len(clicked)) {
		return
	}
	d.listwise = true
	if run := int64(1) << bits.Len(uint(4*size)); run > job.DefaultRunRows {
		d.data.ShuffleRunRows = min(run, 1<<10)
	}
	d.tell("groups of about %d records have about one positive, so the loss has a listwise term", size)
}

// position reports whether a column seems to have the places at which items were shown.
func (c *column) position(names ...string) bool {
	words := wordsOf(c.name)
	named := len(words) > 0 && slices.Contains(names, words[len(words)-1])
	return named && c.numeric() && c.whole && c.different > 2 && c.firstPlace() != ""
}

// firstPlace returns 0 or 1, whichever the positions begin with, or "". Rare and negative ones stand for an unknown place.
func (c *column) firstPlace() string {
	var unknown int
	var places [2]int
	for t, n := range c.counts {
		if x := number(t); x < 0 {
			unknown += n
		} else if x < 2 {
			places[int(x)] += n
		}
	}
	switch {
	case 4*unknown > c.present || places[0]+places[1] == 0:
		return ""
	case 2*places[0] > places[1]:
		return "0"
	}
	return "1"
}

// displayWords are all that the names of many display positions have. A grid_position or a sales_rank is something else.
var displayWords = strings.Fields(`position pos slot rank display displayed shown list result results search serp feed page item impression ad fathom`)

// fixPosition gives a scoring value to the field of the position at which an item was shown, because ranking cannot know it. It asks
// about a column that may be such a position, or a property of the request or the item.
func (d *Draft) fixPosition(f field, group *column, s *sample) field {
	c := f.of
	if f.left || f.given || !c.position("position", "pos", "slot", "rank") {
		return f
	}
	first := c.firstPlace()
	display := !slices.ContainsFunc(wordsOf(c.name), func(w string) bool { return !slices.Contains(displayWords, w) })
	places := 0 // the different pairs of a group and a position
	if group != nil {
		places = group.with(c.coded).values
	}
	lead := s.leadOf(c, number(first))
	switch {
	case group != nil && places == len(group.distinct): // a property of the request
	case c.position("position", "pos", "slot") && 10*places > 9*len(c.codes), display && c.position("position") && lead > leadSigmas:
		if c.different <= rateValues {
			f = f.asCategory()
		}
		f.ScoringValue, f.given, f.why = first, true, "where an item was shown; every item is scored as if it came first"
		d.tell("%s: training learns the position bias, and scoring takes it as %s; --type makes it an ordinary feature", quote(c.name), first)
	case lead > leadSigmas && (display || c.position("position")):
		const bias = "may be where an item was shown, which is unknown when ranking. If so: %s. If it is known when a record is scored"
		d.askAboutFeature(c.name, cmp.Or(f.Type, typeCategorical), bias, typeFlag(c.name, typeDrop))
	}
	return f
}

// leadSigmas is by how many standard errors the first position must lead to show a position bias.
const leadSigmas = 3

// leadOf returns by how many standard errors the mean label at the first position is above the mean label elsewhere. Of several
// targets, it takes the one with the largest lead.
func (s *sample) leadOf(c *column, first float64) (sigmas float64) {
	isFirst := coded{mapped(c, s.rows, func(t string) int32 { return int32(indicator(number(t) == first)) }), 2}
	for _, t := range s.targets {
		if both := t.tallies(isFirst); both[0].n > 0 && both[1].n > 0 {
			sigmas = max(sigmas, (both[1].mean()-both[0].mean())/math.Sqrt(t.variance/both[0].mass+t.variance/both[1].mass))
		}
	}
	return sigmas
}
