package schema

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// keyMatch is a column of the records, and a column of another table that has some of its values.
type keyMatch struct {
	column, key *column
	// found is the share of the records with a value that the table has, and met the share of the table's rows that some record has.
	found, met float64
	evidence   evidence
}

func (m keyMatch) fit() float64 { return m.found * m.met }

// evidence ranks the reasons to take a match for the join.
type evidence int

const (
	noEvidence evidence = iota
	// sameRange: both columns have about the same numbers, as the ids of users and of items may have by chance.
	sameRange
	// repeatedName: the columns have one name, but the table repeats values. If that is the best match, its join is refused.
	repeatedName
	// tableName: the records' column is named after the table, as item_id after items.csv.
	tableName
	// sameValues: the values are texts or scattered numbers, which two columns do not share by chance.
	sameValues
	sameName
)

// keyedTable is a table whose key is to be found.
type keyedTable struct {
	// data says how its files are read, and columns are a sample of it.
	data    job.Data
	columns []*column
}

// findKey returns the best match between some columns of the records and those of a table, and then the matches that are about as
// good. It returns none if no match has any evidence. With given, the caller knows that one of the matches is the join.
func (t keyedTable) findKey(ctx context.Context, records []*column, given bool) ([]keyMatch, error) {
	all, err := t.matches(ctx, slices.DeleteFunc(slices.Clone(records), func(c *column) bool { return !c.couldBeKey() }))
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].evidence = t.evidenceOf(all[i], all, given)
	}
	all = slices.DeleteFunc(all, func(m keyMatch) bool { return m.evidence == noEvidence })
	if len(all) == 0 {
		return nil, nil
	}
	slices.SortStableFunc(all, func(a, b keyMatch) int {
		return cmp.Or(cmp.Compare(b.evidence, a.evidence), cmp.Compare(b.fit(), a.fit()))
	})
	best := all[0]
	if best.evidence == sameName { // such as an item's id and its title, which find the same rows
		return all[:1], nil
	}
	return slices.DeleteFunc(all, func(m keyMatch) bool { return m.evidence < best.evidence || m.fit() < closeFit*best.fit() }), nil
}

// closeFit is the share of the best match's fit from which the values cannot tell another match from it.
const closeFit = 0.85

func (c *column) couldBeKey() bool { return c.present > 0 && !c.lists() && (c.whole || !c.numeric()) }

// nearlyUnique allows a few repeated values, so that a table with a faulty key is refused, and not joined by another column.
func (c *column) nearlyUnique() bool { return 10*c.different >= 9*len(c.codes) }

// matches reads all values of the table's columns that could be its key, because a sample of a large table would lack most keys.
func (t keyedTable) matches(ctx context.Context, records []*column) (all []keyMatch, err error) {
	keys := slices.DeleteFunc(slices.Clone(t.columns), func(k *column) bool {
		named := slices.ContainsFunc(records, func(c *column) bool { return isSameName(c, k) })
		return !k.couldBeKey() || !k.nearlyUnique() && !named && len(t.columns) > 1
	})
	if len(keys) == 0 {
		return nil, nil
	}
	ids := dataset.IDsOf(t.data)
	counts := map[uint64][]int{} // of each value, in each column of the records
	for c, column := range records {
		for value, n := range column.counts {
			id := ids.Key(value)
			if counts[id] == nil {
				counts[id] = make([]int, len(records))
			}
			counts[id][c] += n
		}
	}
	var names []string
	met := make([]map[uint64]bool, len(keys))
	for k, key := range keys {
		names, met[k] = append(names, key.name), map[uint64]bool{}
	}
	rows := 0
	for row, err := range dataset.Texts(ctx, t.data.Only("the side table", t.data.Train...), names) {
		if err != nil {
			return nil, err
		}
		rows++
		for k, value := range row {
			if id := ids.Key(value); id != 0 && counts[id] != nil {
				met[k][id] = true
			}
		}
	}
	for k, key := range keys {
		for c, column := range records {
			found, values := 0, 0
			for id := range met[k] {
				found += counts[id][c]
				values += min(1, counts[id][c])
			}
			if found > 0 {
				all = append(all, keyMatch{column: column, key: key, found: float64(found) / float64(column.present), met: float64(values) / float64(rows)})
			}
		}
	}
	return all, nil
}

// evidenceOf judges one of all matches.
func (t keyedTable) evidenceOf(m keyMatch, all []keyMatch, given bool) evidence {
	rivalled := slices.ContainsFunc(all, func(o keyMatch) bool { return o.column == m.column && o.key != m.key && o.found > m.found-0.01 })
	switch {
	case isSameName(m.column, m.key) && m.key.nearlyUnique():
		return sameName
	case isSameName(m.column, m.key):
		return repeatedName
	case m.found < 0.5 && !given && !t.names(m.column):
		return noEvidence
	case !m.key.numeric() || m.key.max-m.key.min > 10*float64(m.key.records):
		return sameValues
	case t.names(m.column) && m.key.hint() == idHint && !rivalled:
		return tableName
	case m.met >= 0.5 || given || t.names(m.column):
		return sameRange
	}
	return noEvidence
}

// isSameName reports whether two names differ only in case and punctuation. Any table may have an id of its own.
func isSameName(a, b *column) bool {
	name := bareName(a.name)
	return name == bareName(b.name) && name != "id" && !a.isIndex() && strings.Trim(name, "0123456789") != ""
}

func bareName(name string) string { return notInName.ReplaceAllString(strings.ToLower(name), "") }

// names reports whether a column is named after the table's file.
func (t keyedTable) names(c *column) bool {
	return slices.ContainsFunc(wordsOf(stemOf(t.data.Train[0])), func(word string) bool {
		word = strings.TrimSuffix(word, "s")
		return c.named(word, word+"id")
	})
}

// describe says what the values show of a match.
func (m keyMatch) describe() string {
	return fmt.Sprintf("%s has the %s of %.0f%% of the records", quote(m.key.name), quote(m.column.name), 100*m.found)
}
