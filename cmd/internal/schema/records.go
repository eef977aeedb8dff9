package schema

import (
	"math"
	"regexp"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
)

// keepRecords removes the records that fail a test from all columns.
func keepRecords(columns []*column, keep func(record int) bool) {
	n := len(columns[0].codes)
	rows := slices.DeleteFunc(upTo(n), func(r int) bool { return !keep(r) })
	if len(rows) == n {
		return
	}
	each(len(columns), func(i int) {
		c := columns[i]
		if c.records = c.records * int64(len(rows)) / int64(n); c.marks != nil {
			c.marks = pick(c.marks, rows)
		}
		c.setTexts(len(rows), func(r int) string { return c.textOf(rows[r]) })
	})
}

func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func pick[T any](all []T, rows []int) []T {
	picked := make([]T, len(rows))
	for i, r := range rows {
		picked[i] = all[r]
	}
	return picked
}

// count returns how many elements pass a test.
func count[T any](all []T, test func(T) bool) (n int) {
	for _, x := range all {
		if test(x) {
			n++
		}
	}
	return n
}

// shuffled returns the numbers below n in an order that depends only on the seed.
func shuffled(n, seed int) []int {
	all := upTo(n)
	for i := range all {
		k := random.Below(random.Word(0, uint64(seed)), uint64(i), uint64(i+1))
		all[i], all[k] = all[k], all[i]
	}
	return all
}

var totalWord = regexp.MustCompile(`(?i)^(grand )?(totals?|sum):?$`)

// skipTotals finds a row of totals below or above a spreadsheet's records: it says so and has a column's largest number, or
// it has the sum of a column.
func (d *Draft) skipTotals(columns []*column, types map[string]string) {
	n := len(columns[0].codes)
	for i, r := range []int{n - 1, 0} {
		says := slices.ContainsFunc(columns, func(c *column) bool { return totalWord.MatchString(c.textOf(r)) && c.occurrences(c.textOf(r)) == 1 })
		at := slices.IndexFunc(columns, func(c *column) bool {
			if c.max <= 0 || number(c.textOf(r)) != c.max || c.occurrences(c.textOf(r)) > 1 {
				return false
			}
			sum, terms := -c.max, 0
			for _, v := range mapped(c, nil, number) {
				if math.Abs(v) > 0 {
					sum, terms = sum+v, terms+1
				}
			}
			return says || terms > fewValues && math.Abs(sum-c.max) < 1e-4*c.max
		})
		if at >= 0 {
			if c := columns[at]; types[c.name] == "" {
				const totals = "has %s in the %s record, which looks like a row of totals. If it is one, remove it. If it is a record: %s"
				d.askAbout(c.name, totals, c.textOf(r), [...]string{"last", "first"}[i], typeFlag(c.name, typeNumeric))
			}
			keepRecords(columns, func(record int) bool { return record != r })
			return
		}
	}
}

// combined codes the combinations of several values, in n records.
func combined(n int, parts []coded) coded {
	hashes := make([]uint64, n) // of 64 bits, so that no two combinations of a sample share one
	eachRange(n, func(lo, hi int) {
		some := hashes[lo:hi]
		for _, part := range parts {
			for i, code := range part.codes[lo:hi] {
				some[i] = random.Word(some[i], uint64(code))
			}
		}
	})
	return hashed(n, func(i int) int { return int(hashes[i]) })
}

// skipDuplicates keeps one of each record that was exported twice or oversampled. Otherwise every rare value would seem to
// predict the label. Equal records are natural if their labels differ as those of any two do, or if the columns have so
// few values that chance explains them.
func (d *Draft) skipDuplicates(columns []*column, types map[string]string) {
	n := len(columns[0].codes)
	var features, labels []coded
	for _, c := range columns {
		numbering := c.different == n && c.whole && !c.lists() && !c.isTime() // a copy may have an id of its own
		if d.isLabel(c) {
			labels = append(labels, c.coded)
		} else if !numbering && types[c.name] != typeDrop && c != columnNamed(columns, d.data.Weight) {
			features = append(features, c.coded)
		}
	}
	content := combined(n, features)
	equal := n - content.values
	if equal < max(often, n/100) {
		return
	}
	outcome := combined(n, labels)
	whole, differing := content.with(outcome), 1.0
	for _, count := range outcome.sizes() {
		differing -= float64(count) * float64(count) / float64(n) / float64(n)
	}
	if expected := differing * float64(equal); expected < 3 || 4*float64(whole.values-content.values) > expected || n > naturalRepeats*content.values {
		return
	}
	each(len(features), func(i int) { features[i].codes = pick(features[i].codes, shuffled(n, i)) })
	if byChance := n - combined(n, features).values; 2*byChance > equal {
		return
	}
	seen := make([]bool, whole.values)
	keepRecords(columns, func(r int) (first bool) {
		first, seen[whole.codes[r]] = !seen[whole.codes[r]], true
		return first
	})
}
