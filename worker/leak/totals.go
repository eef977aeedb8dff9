package leak

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
)

// A column that a key determines, such as an item's brand, can explain how the keys differ, but not the part of their labels that is
// chance. What it leaves unexplained is then independent or alike in the records of a key. A total or a mean of these very labels
// explains chance too: given the total, one positive makes the key's other records less likely to be positive. So the residuals
// within a key have a negative covariance.

// tally counts some records, and the hits among them.
type tally struct{ records, hits float64 }

func (t *tally) add(other tally) {
	t.records += other.records
	t.hits += other.hits
}

func (t tally) rate() float64 { return t.hits / t.records }

// squares is the squared error of a predicted rate.
func (t tally) squares(rate float64) float64 {
	return float64(t.hits*(1-rate)*(1-rate)) + float64((t.records-t.hits)*rate*rate)
}

// products sums the products of the residuals over all ordered pairs of records.
func (t tally) products(rate float64) float64 {
	off := t.hits - float64(rate*t.records)
	return float64(off*off) - t.squares(rate)
}

// stratum is equal for keys that are about as frequent. A total means another rate in each.
func (t tally) stratum() int { return min(int(t.records), 5+bits.Len(uint(t.records))) }

// keyed has the labels of a sample by the values of a key. A hit is a record of the most frequent class.
type keyed struct {
	key *Column
	// first has a record of each value, or -1 for the missing value.
	first []int
	// rare has a record of each value that recurs, except for the most frequent quarter, in which a total leaks least. tallies has their labels.
	rare    []int
	tallies []tally
	all     tally
}

func (l *Label) keyedBy(key *Column) keyed {
	k := keyed{key: key, first: slices.Repeat([]int{-1}, key.Values)}
	tallies := make([]tally, key.Values)
	hit := int32(largest(l.classes.sizes()))
	missing := key.missing()
	for r, v := range key.Codes {
		if y := l.classes.Codes[r]; y >= 0 && int(v) != missing {
			if k.first[v] < 0 {
				k.first[v] = r
			}
			tallies[v].add(tally{1, indicator(y == hit)})
			k.all.add(tally{1, indicator(y == hit)})
		}
	}
	var sizes []float64
	for _, t := range tallies {
		if t.records > 1 {
			sizes = append(sizes, t.records)
		}
	}
	slices.Sort(sizes)
	for v, t := range tallies {
		if t.records > 1 && t.records <= sizes[len(sizes)*3/4] {
			k.rare = append(k.rare, k.first[v])
			k.tallies = append(k.tallies, t)
		}
	}
	return k
}

// determines reports whether a column has one value for each key, in all but 2 % of the records so far.
func (k keyed) determines(c *Column) bool {
	again, differing := 0, 0
	for r, v := range k.key.Codes {
		if first := k.first[v]; first >= 0 && first != r {
			again++
			differing += int(indicator(c.Codes[first] != c.Codes[r]))
		}
		if differing > often+again/50 {
			return false
		}
	}
	return true
}

const (
	// totalSigmas is how many standard errors the covariance must lie below 0.
	totalSigmas = 4
	// totalEffect is the least squared distance, in standard deviations, that the leak must put between the classes. That is 0.06 of AUC.
	totalEffect = 0.05
	// priorRecords is the weight with which the rate of a group is drawn towards that of its stratum.
	priorRecords = 10
)

// explainsChance reports whether a column that the key determines explains more of the labels than the key itself can.
func (k keyed) explainsChance(c *Column) bool {
	type stratum struct {
		tally
		groups [groupsMax]tally
	}
	groups := c.groups(k.rare)
	strata := make([]stratum, tally{records: k.all.records}.stratum()+1)
	for i, t := range k.tallies {
		strata[t.stratum()].add(t)
		strata[t.stratum()].groups[groups.Codes[i]].add(t)
	}
	var explained, covariance, expectedNoise, noise float64
	for i, t := range k.tallies {
		// The rate is predicted from the other keys of the group, so that the fit itself explains no chance.
		usual := strata[t.stratum()].rate()
		group := strata[t.stratum()].groups[groups.Codes[i]]
		rate := (group.hits - t.hits + float64(priorRecords*usual)) / (group.records - t.records + priorRecords)
		term := t.products(rate) / (t.records - 1)
		variance := float64(usual * (1 - usual))
		explained += t.squares(usual) - t.squares(rate)
		covariance += term
		noise += float64(term * term)
		expectedNoise += 2 * variance * variance * t.records / (t.records - 1)
	}
	variance := float64(k.all.rate() * (1 - k.all.rate()))
	least := max(totalSigmas*math.Sqrt(max(noise, expectedNoise)), totalEffect*variance*variance*k.all.records)
	// If each request has one click, the covariance is negative whatever the column says.
	return min(-covariance, explained) > least
}

// countedIn says by which key a column seems to count the labels themselves, or nothing.
func (l *Label) countedIn(c *Column, keys []keyed) string {
	for _, k := range keys {
		if c.Name != k.key.Name && len(k.rare) >= often && k.determines(c) && k.explainsChance(c) {
			const format = "explains more of %q than %q can, so it seems to be computed from these very labels, as a total up to today is"
			return fmt.Sprintf(format, l.name, k.key.Name)
		}
	}
	return ""
}
