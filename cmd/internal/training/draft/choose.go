package draft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

const (
	// gainMin is by how much something must lower the cross-validated log loss, summed over the sample, to be chosen.
	// Noise seldom reaches it. A second field for a column must reach twinGainMin, and more if it takes a row for most records.
	gainMin, twinGainMin, rareTwinGainMin = 4, 10, 40
	// gainShare is the least share of the constant's loss that is worth another field, however large the sample.
	gainShare = 1e-4
	// crossesMax and membersMax bound the crosses that are chosen, and the fields that are tried in them.
	crossesMax, membersMax = 20, 16
	// orderMax is the most fields in a chosen cross, and crossBins the bins of a number in one.
	orderMax, crossBins = 4, 12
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
}

// chooser lets the sample decide what the types alone do not.
type chooser struct {
	*Draft
	s     *sample
	model *additive
	// gainMin is what a cross or a statistic must gain.
	gainMin float64
}

// choose settles the columns that could be numbers or categories, and adds the crosses and target statistics that a
// cross-validated linear model gains from.
func (d *Draft) choose(s *sample) {
	if len(s.labels) == 0 {
		return
	}
	c := &chooser{Draft: d, s: s, model: newAdditive(s.labels, s.byTime)}
	c.gainMin = max(gainMin, gainShare*c.model.constant)
	singles := c.fitSingles()
	twins := c.findTwins(singles)
	var made []field
	for _, one := range singles {
		if f := d.fields[one.of[0]]; f.Type != typeNumeric && !f.several() && one.values > rateValues && one.gain > c.least(one.coded) && c.rated(one.coded) {
			made = append(made, c.fieldOf(one))
		}
	}
	for _, cross := range c.findCrosses(singles) {
		made = append(made, c.fieldOf(cross))
	}
	for i := len(d.fields) - 1; i >= 0; i-- {
		if twin, ok := twins[i]; ok {
			d.insert(i+1, twin)
		}
	}
	d.fields = append(d.fields, made...)
}

// fitSingles fits the model to all fields, and returns them as they would take part in a cross.
func (c *chooser) fitSingles() (singles []candidate) {
	const rounds = 4
	for i := 0; i < len(c.fields); i++ { // they grow
		f := c.fields[i]
		if f.left {
			continue
		}
		var one, fine coded
		if f.Type == typeNumeric {
			numbers := c.s.numbers(f)
			edges := dataset.QuantileEdges(numbers, job.DefaultBins)
			one, fine = binned(numbers, edges, crossBins), binned(numbers, edges, len(edges))
		} else {
			one = categories(c.s.texts(f))
		}
		gain, penalty := c.model.gain(one)
		if f.unsure {
			// The values may name something if neighbors have little in common, or if they say nothing alone.
			exact := categories(c.s.texts(f))
			g, _ := c.model.gain(exact)
			if g > 2*gain+rareTwinGainMin || !c.mostlyRare(exact) && (g > 2*gain+twinGainMin || max(g, gain) <= gainMin) {
				c.fields[i].given = true // settled
				c.insert(i+1, c.category(f))
			}
		}
		singles = append(singles, candidate{one, []int{i}, gain})
		if gain > 0 {
			if c.model.add(one, max(penalty, 2)); fine.values > one.values {
				c.model.add(fine, 16)
			}
		}
	}
	for range rounds {
		for _, t := range c.model.terms {
			c.model.fit(t)
		}
	}
	return singles
}

// findTwins uses a number as a category too, if its exact values say more than its bins, as the amounts in a tax form do.
// It returns the second fields by the number of the first.
func (c *chooser) findTwins(singles []candidate) map[int]field {
	twins := map[int]field{}
	for _, one := range singles {
		i := one.of[0]
		f := c.fields[i]
		if f.Type != typeNumeric || f.given || !f.of.numeric() {
			continue
		}
		exact := categories(c.s.texts(f))
		if gain, penalty := c.model.gain(exact); gain > twinGainMin && exact.values > job.DefaultBins && !c.mostlyRare(exact) {
			c.model.keep(exact, penalty)
			twins[i] = c.category(f)
		}
	}
	return twins
}

// findCrosses adds one cross after the other, always the one that gains most. It tries all pairs of the fields that say
// most alone, and every chosen cross with one more of them.
func (c *chooser) findCrosses(singles []candidate) (chosen []candidate) {
	byGain := func(a, b candidate) int { return cmp.Compare(b.gain, a.gain) }
	members := slices.DeleteFunc(slices.Clone(singles), func(one candidate) bool { return c.fields[one.of[0]].several() })
	slices.SortStableFunc(members, byGain)
	members = members[:min(len(members), membersMax)]
	var open []candidate
	tried := map[string]bool{}
	extend := func(from candidate) {
		for _, m := range members {
			of := slices.Sorted(slices.Values(slices.Concat(from.of, m.of)))
			if key := fmt.Sprint(of); len(of) <= orderMax && !slices.Contains(from.of, m.of[0]) && !tried[key] {
				tried[key] = true
				both := from.with(m.coded)
				// A field that the others determine makes no new cross. One without a statistic needs frequent values.
				if both.values == max(from.values, m.values) || !c.rated(both) && c.rareShare(both) > 0.05 {
					continue
				}
				if gain, _ := c.model.gain(both); gain > c.least(both) {
					open = append(open, candidate{both, of, gain})
				}
			}
		}
	}
	for _, m := range members {
		extend(m)
	}
	for len(chosen) < crossesMax && len(open) > 0 {
		// Gains fall as the model grows, so only the leader's has to be up to date.
		slices.SortStableFunc(open, byGain)
		var penalty float32
		open[0].gain, penalty = c.model.gain(open[0].coded)
		if best := open[0]; best.gain <= c.least(best.coded) {
			open = open[1:]
		} else if len(open) == 1 || best.gain >= open[1].gain {
			chosen, open = append(chosen, best), open[1:]
			c.model.keep(best.coded, penalty)
			extend(best)
		}
	}
	return chosen
}

// rareShare estimates the share of the training records whose value is rare.
func (c *chooser) rareShare(of coded) float64 {
	counts := make([]int64, of.values)
	for _, v := range of.codes {
		counts[v]++
	}
	sampled, rare := int64(len(of.codes)), int64(0)
	for _, n := range counts {
		if n == 1 || n*c.s.records <= rareCount*sampled {
			rare += n
		}
	}
	return float64(rare) / float64(sampled)
}

func (c *chooser) mostlyRare(of coded) bool { return c.rareShare(of) >= 0.5 }

// least is the gain that a term needs. In small data that of rare values is underestimated, because each fold lacks some of them.
func (c *chooser) least(of coded) float64 {
	if c.s.records < enoughRecords && c.mostlyRare(of) {
		return c.gainMin / 2
	}
	return c.gainMin
}

// rated reports whether values are better known by their target statistic than by an embedding alone.
func (c *chooser) rated(of coded) bool {
	return c.s.records < enoughRecords || c.s.records < manyRecords && c.mostlyRare(of)
}

// fieldOf returns the field of a cross, or of the statistic of a single field.
func (c *chooser) fieldOf(x candidate) (f field) {
	for _, i := range x.of {
		if f.Cross = append(f.Cross, c.fields[i].Name); c.fields[i].Type == typeNumeric {
			f.Bins = crossBins
		}
	}
	name := strings.Join(f.Cross, "_")
	if c.rated(x.coded) {
		name, f.Statistic = name+"_rate", job.StatisticTarget
	}
	f.Name, f.why = c.freeName(name), "the rate of positives of each value"
	if len(x.of) > 1 {
		f.why = fmt.Sprintf("lowers the log loss of a linear model by %.2g", x.gain/float64(len(x.codes)))
	}
	return f
}
