package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	// gainMin is by how much something must lower the cross-validated log loss, summed over the sample, to be chosen.
	// Noise seldom reaches noiseMax. A category that takes a row for most records must reach rareGainMin.
	noiseMax, gainMin, rareGainMin = 4, 10, 40
	// gainShare is the least share of the constant's loss that is worth another field, however large the sample.
	gainShare = 1e-3
	// With a clock, a cross must gain so many times that. What it knows ages, and the network learns some of it anyway.
	agingPrice = 2.5
	// A cross must add a share to the gain of those before it: fieldPrice, and rowPrice for each of its rows.
	fieldPrice, rowPrice = 0.01, 5e-7
	// recurMin is the least share of the records whose value of a cross must occur again. Otherwise its counters take a
	// row for nearly every record, and new records find none.
	recurMin = 0.25
	// crossesMax and membersMax bound the crosses that are chosen, and the fields that are tried in them.
	crossesMax, membersMax = 8, 12
	// orderMax is the most fields in a chosen cross, and crossBins the bins of a number in one.
	orderMax, crossBins = 4, 12
	// finestBins is the most bins of a number.
	finestBins = 4 * job.DefaultBins
	// rareCount is up to how many records a value is too rare to learn an embedding well.
	rareCount = 10
	// A field of no more than rateValues needs no statistic.
	rateValues = 50
	// From enoughRecords on, embeddings learn frequent values better than a rate does. From manyRecords on, the counters
	// of values that hardly recur would take gigabytes.
	enoughRecords, manyRecords = 250_000, 5_000_000
)

// candidate is one field, or a cross of several.
type candidate struct {
	coded
	of   []int // in Draft.fields, ascending
	gain float64
	// rated marks one that would get a target statistic.
	rated bool
	// step is the one by which a cross was chosen.
	step newtonStep
	// pair has the members of a cross of two fields.
	pair []coded
}

// chooser lets the sample decide what the types alone do not.
type chooser struct {
	*Draft
	s     *sample
	model *additive
	// gainMin is what a cross or a statistic must gain.
	gainMin float64
	// sizes counts the records of each value for the codes that begin at sized. A candidate is asked for them several times.
	sizes []int32
	sized *int32
	// ofThread has a chooser with memory of its own for each thread of the method each.
	ofThread []*chooser
}

// each calls f with the numbers below n, side by side. f may ask the chooser that it gets about the model, but not change that.
func (c *chooser) each(n int, f func(c *chooser, i int)) {
	parallel.For(n, len(c.ofThread), func(thread, i int) { f(c.ofThread[thread], i) })
}

// choose settles the columns that could be numbers or categories, and adds the crosses and target statistics that a
// cross-validated linear model gains from.
func (d *Draft) choose(s *sample) {
	if len(s.targets) == 0 {
		return
	}
	c := &chooser{Draft: d, s: s, model: newAdditive(s.targets, s.folds(d.fields))}
	c.gainMin = max(gainMin, gainShare*c.model.constant)
	c.ofThread = []*chooser{c}
	for range threads() - 1 {
		c.ofThread = append(c.ofThread, &chooser{Draft: d, s: s, model: c.model.apart(), gainMin: c.gainMin})
	}
	singles := c.settleNumbers(c.fitSingles())
	c.settleTexts()
	for i, f := range d.fields {
		if f.Transform == job.TransformQuantile && f.of != s.clock && s.records >= enoughRecords { // each bin has records enough for a value of its own
			d.fields[i].EdgeWeight = 1
		}
	}
	var made []field
	for _, one := range singles {
		if f := d.fields[one.of[0]]; f.Type != typeNumeric && !f.several() && f.ScoringValue == "" && one.values > rateValues && one.gain > c.gainMin && one.rated {
			made = append(made, c.fieldOf(one))
		}
	}
	sparse := c.findSparseIDs(singles)
	dropIdleEncodings(made, sparse)
	members := c.membersOf(singles)
	terms := len(c.model.terms)
	crosses := c.findCrosses(members)
	c.settleModel(made, singles, sparse, len(c.model.terms) > terms)
	for _, cross := range crosses {
		made = append(made, c.fieldOf(cross))
	}
	c.dropFleeting(made, crosses, members)
	d.fields = append(d.fields, made...)
}

// single is what a field says alone.
type single struct {
	candidate
	penalty float32
	// fine cuts a number into many bins, and the candidate into few.
	fine      coded
	beatsBins bool
}

// measureSingle tries a field in the model.
func (c *chooser) measureSingle(i int) (one single) {
	f := c.fields[i]
	if f.Type == typeNumeric {
		numbers := c.s.codedNumbers(f)
		edges := numbers.edges(job.DefaultBins)
		one.coded = numbers.binned(edges, crossBins)
		one.fine = numbers.binned(edges, len(edges))
	} else {
		one.coded = c.s.categories(f)
	}
	one.of = []int{i}
	one.gain, one.penalty = c.model.gain(one.coded)
	one.rated = c.rated(one.coded)
	if f.unsure {
		exact, _ := c.model.gain(c.s.categories(f))
		bins, _ := c.model.gain(one.fine)
		one.beatsBins = exact > bins+gainMin
	}
	return one
}

// fitSingles fits the model to all fields, and gives a number few bins unless more pay. It returns the fields as they
// would take part in a cross.
func (c *chooser) fitSingles() (singles []candidate) {
	measured := make([]single, len(c.fields))
	c.each(len(measured), func(c *chooser, i int) {
		if f := c.fields[i]; !f.left && !c.doubts(f) && f.Type != typeText {
			measured[i] = c.measureSingle(i)
		}
	})
	for i, one := range measured {
		if one.of == nil {
			continue
		}
		c.fields[i].beatsBins = one.beatsBins
		singles = append(singles, one.candidate)
		if one.gain > 0 {
			c.model.add(one.coded, max(one.penalty, 2))
		}
	}
	c.model.fitAll()
	singles = append(singles, c.settleTimeParts()...)
	price := 0.0 // of finer bins
	for _, t := range c.s.targets {
		if price += noiseMax; t.number { // steps also gain from the slope within a bin, which the network interpolates
			price += gainMin
		}
	}
	for i, one := range measured {
		bins := one.fine
		if gain, penalty := c.model.gain(bins); gain > price {
			c.model.keep(bins, penalty)
			c.refine(&c.fields[i], price)
			if gain > c.gainMin && c.s.jagged(c.fields[i], bins) {
				c.fields[i].EdgeWeight = 1
			}
		} else if f := &c.fields[i]; bins.values > 0 && f.of.different > job.DefaultBins && c.s.records < enoughRecords {
			f.Bins = crossBins // more would only help to memorize records
		}
	}
	return singles
}

// doubts reports whether a field is a part of a time that has to prove itself on later records. The bursts of single users
// make any hour or weekday seem to matter.
func (c *chooser) doubts(f field) bool { return c.s.clock != nil && f.Part != "" && !f.given }

// isCycleOfFollower reports whether a part of a time is the weekday or the hour of a follower's clock, which it keeps if the label
// depends on it. In a few weeks of records, the bins of the time stand in for both. But a follower guesses only once, and would
// predict every Saturday with Friday's rate.
func (d *Draft) isCycleOfFollower(of *column, part string) bool {
	cycle := part == "weekday" || part == "hour"
	return d.follows && of.name == d.clock && cycle
}

// settleTimeParts keeps those doubted fields that add to all others, and returns them as fitSingles does.
func (c *chooser) settleTimeParts() (singles []candidate) {
	for i, f := range c.fields {
		if f.left || !c.doubts(f) {
			continue
		}
		one := c.s.categories(f)
		if gain, penalty := c.model.gain(one); gain > c.gainMin || c.used() == 1 || c.isCycleOfFollower(f.of, f.Part) {
			c.model.keep(one, max(penalty, 2))
			singles = append(singles, candidate{coded: one, of: []int{i}, gain: gain, rated: c.rated(one)})
		} else {
			c.fields[i] = f.leave("it does not help on later records")
		}
	}
	return singles
}

// refine gives a number of a large table more than the usual bins, if these gain more than a price.
func (c *chooser) refine(f *field, price float64) {
	if c.s.records < enoughRecords || f.of.different <= finestBins {
		return
	}
	numbers := c.s.codedNumbers(*f)
	edges := numbers.edges(finestBins)
	if gain, _ := c.model.gain(numbers.binned(edges, len(edges))); gain > price {
		f.Bins = finestBins
	}
}

// settleNumbers makes a category of a number whose exact values matter. If its size matters too, as with the amounts in a
// tax form, the column gets both fields. It returns the singles as they are then.
func (c *chooser) settleNumbers(singles []candidate) []candidate {
	for k, one := range singles {
		i := one.of[0]
		f := c.fields[i]
		if f.Type != typeNumeric || f.given || f.settled || !f.of.numeric() || f.of.rounded() || f.Until != "" {
			continue
		}
		exact := c.s.categories(f)
		var own, trend bool
		if f.unsure {
			own, trend = c.s.effects(f.of)
		}
		gain, penalty := c.model.gain(exact)
		rare, binned := c.mostlyRare(exact), exact.values > job.DefaultBins
		adds := gain > gainMin && !rare || gain > rareGainMin && f.unsure
		// Values that say nothing alone may still matter in pairs, which only their own embeddings can learn.
		silent := one.gain <= noiseMax && binned && !rare
		category := candidate{coded: exact, of: one.of, gain: one.gain + gain, rated: c.rated(exact)}
		switch {
		case f.unsure && !trend && f.of.hint() != amountHint && (adds && f.beatsBins || silent || own && !binned && !f.of.levels(c.s).counted()):
			c.fields[i], singles[k] = f.asCategory(), category
		case f.of.whole && f.of.hint() == idHint && adds && gain > one.gain: // both fields would do as well
			c.fields[i], singles[k] = f.asCategory(), category
		case adds && binned && gain > c.gainMin && (f.of.whole || gain > one.gain):
			category.of = []int{len(c.fields)}
			c.fields[i].EdgeWeight = 0 // the second field has the jumps
			if c.fields = append(c.fields, c.category(f)); gain > one.gain {
				singles = append(singles, category)
			}
		default:
			continue
		}
		if adds {
			c.model.keep(exact, penalty)
		}
	}
	return singles
}

// needsCrosses reports whether a field is more than a number or a flag. The network learns by itself how those interact.
func (c *chooser) needsCrosses(field int) bool {
	return c.fields[field].Type != typeNumeric && c.fields[field].of.different > 2
}

// mayCross reports whether a cross could earn its cost.
func (c *chooser) mayCross(both coded) bool {
	if !c.rated(both) { // an embedding needs frequent values
		return c.rareShare(both, rareCount) <= 0.05
	}
	return 1-c.rareShare(both, 1) >= recurMin
}

func fieldsOfBoth(a, b candidate) []int {
	return slices.Sorted(slices.Values(slices.Concat(a.of, b.of)))
}

// tryCross returns the cross of a candidate with one more field, or one of no fields unless it gains more than gainMin.
func (c *chooser) tryCross(from, member candidate, gainMin float64) candidate {
	of := fieldsOfBoth(from, member)
	if !slices.ContainsFunc(of, c.needsCrosses) {
		return candidate{}
	}
	both := from.with(member.coded)
	if 100*both.values <= 103*max(from.values, member.values) || !c.mayCross(both) { // a field that the others nearly determine adds nothing
		return candidate{}
	}
	gain, _ := c.model.gain(both)
	if gain <= gainMin {
		return candidate{}
	}
	cross := candidate{coded: both, of: of, gain: gain, rated: c.rated(both)}
	if len(of) == 2 {
		cross.pair = []coded{from.coded, member.coded}
	}
	return cross
}

func byGain(a, b candidate) int { return cmp.Compare(b.gain, a.gain) }

// membersOf returns the fields that are tried in crosses: those that say most alone.
func (c *chooser) membersOf(singles []candidate) []candidate {
	members := slices.DeleteFunc(slices.Clone(singles), func(one candidate) bool {
		f := c.fields[one.of[0]]
		return f.several() || f.ScoringValue != "" // a cross would be read only at one position, of which it has seen little
	})
	slices.SortStableFunc(members, byGain)
	return members[:min(len(members), membersMax)]
}

// findCrosses adds one cross after the other, always the one that gains most. It tries all pairs of the members, and every chosen
// cross with one more of them.
func (c *chooser) findCrosses(members []candidate) (chosen []candidate) {
	var open []candidate
	tried, gainMin := map[string]bool{}, c.gainMin
	if c.s.clock != nil {
		gainMin *= agingPrice
	}
	extend := func(bases ...candidate) {
		var untried [][2]candidate
		for _, from := range bases {
			for _, m := range members {
				of := fieldsOfBoth(from, m)
				if key := fmt.Sprint(of); len(of) <= orderMax && !slices.Contains(from.of, m.of[0]) && !tried[key] {
					tried[key] = true
					untried = append(untried, [2]candidate{from, m})
				}
			}
		}
		crosses := make([]candidate, len(untried))
		c.each(len(untried), func(c *chooser, i int) { crosses[i] = c.tryCross(untried[i][0], untried[i][1], gainMin) })
		open = append(open, slices.DeleteFunc(crosses, func(cross candidate) bool { return cross.of == nil })...)
	}
	extend(members...)
	for gained := 0.0; len(chosen) < crossesMax && len(open) > 0; {
		// Gains fall as the model grows, so only the leader's has to be up to date.
		slices.SortStableFunc(open, byGain)
		open[0].step = c.model.bestStep(open[0].coded)
		open[0].gain = open[0].step.gain()
		if best := open[0]; best.gain <= max(gainMin, gained*(fieldPrice+float64(rowPrice*float64(best.values)))) {
			open = open[1:]
		} else if len(open) == 1 || best.gain >= open[1].gain {
			learned := c.s.clock != nil && best.pair != nil && c.model.factorizedGain(best.pair[0], best.pair[1], best.coded) > best.gain
			open, gained = open[1:], gained+best.gain
			c.model.keep(best.coded, penalties[best.step.penalty]) // also if the network learns it, so that no other cross stands in for it
			if learned {
				tried := c.fieldOf(best)
				crossed := strings.Join(tried.Cross, " and ")
				c.fields = append(c.fields, tried.leave("this cross of %s was tried, but their embeddings predict later records better", crossed))
			} else {
				chosen = append(chosen, best)
				extend(best)
			}
		}
	}
	return chosen
}

// rareShare estimates the share of the training records whose value occurs at most so many times.
func (c *chooser) rareShare(of coded, times int64) float64 {
	sampled, rare := int64(len(of.codes)), int64(0)
	if sampled > 0 && c.sized != &of.codes[0] {
		c.sized = &of.codes[0]
		sizes := zeroed(&c.sizes, of.values)
		for _, v := range of.codes {
			sizes[v]++
		}
	}
	for _, size := range c.sizes {
		if n := int64(size); n == 1 || n*c.s.records <= times*sampled {
			rare += n
		}
	}
	return float64(rare) / float64(sampled)
}

func (c *chooser) mostlyRare(of coded) bool { return c.rareShare(of, rareCount) >= 0.5 }

// rated reports whether values are better known by their target statistic than by an embedding alone.
func (c *chooser) rated(of coded) bool {
	if len(c.labels) > 1 { // a statistic knows only the first label, while all tasks learn an embedding
		if gain, _ := c.model.only(c.label).gain(of); gain <= c.gainMin {
			return false
		}
	}
	counters := int64(min(max(1, len(c.label.task.Classes)), 16)) // a statistic has a table for each class, up to so many
	if counters*int64(of.values) > manyRecords/5 {
		return false
	}
	return c.s.records < enoughRecords || counters*c.s.records < manyRecords && c.mostlyRare(of)
}

// fieldOf returns the field of a cross, or of the statistic of a single field.
func (c *chooser) fieldOf(x candidate) (f field) {
	for _, i := range x.of {
		if f.Cross = append(f.Cross, c.fields[i].Name); c.fields[i].Type == typeNumeric {
			f.Bins = crossBins
		}
	}
	name := strings.Join(f.Cross, "_")
	if x.rated {
		name, f.Statistic = name+"_rate", job.StatisticTarget
	}
	f.Name, f.why = c.freeName(name), "the mean label of each value"
	if !c.hasTasks() {
		f.why = "the rate of positives of each value"
	}
	if len(x.of) > 1 {
		f.dense = c.rareShare(x.coded, recentPeriods*rareCount) <= 0.05
		f.why = fmt.Sprintf("lowers the loss of a linear model by %.2g", x.gain/float64(len(x.codes)))
	}
	return f
}
