package table

import "github.com/fathom-train/fathom/shard"

// Sieve keeps tables within a budget while they are filled from a larger model. Each region ends with as many of its
// most valuable rows as fit its share, in the order of Evict, whatever the order in which the rows have come.
type Sieve struct {
	// all has each table, and then its waiting values.
	all   []*Table
	share int64
	// least has, for each region, the worth of the last row that has left. A row of less worth would leave too.
	least [shard.Regions]float32
}

// NewSieve returns that of a shard's tables, which all have Uses, for the budget of all shards.
func NewSieve(tables []*Table, budget int64) *Sieve {
	return &Sieve{all: withWaiting(tables), share: budget / shard.Regions}
}

// Passes reports whether a row that occurs so often may stay in a table. If not, it counts as evicted.
func (s *Sieve) Passes(to *Table, k shard.Key, frequency float32) bool {
	if frequency/float32(to.cost()) >= s.least[shard.Region(k)] || to.common(k) {
		return true
	}
	to.expired++
	return false
}

// Shake evicts from the regions that have twice their share. It leaves more than their share, so no row that it evicts could stay in the end.
func (s *Sieve) Shake() { s.evict(2*s.share, s.share+s.share/2) }

// Finish leaves each region its share.
func (s *Sieve) Finish() { s.evict(s.share, s.share) }

func (s *Sieve) evict(above, to int64) {
	if len(s.all) == 0 {
		return
	}
	evict(s.all, above, to, s.all[0].now, func(t tenant, _ uint32) {
		least := &s.least[shard.Region(t.key)]
		*least = max(*least, t.worth)
	})
}
