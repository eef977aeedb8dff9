package table

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// A memory budget is divided evenly among the regions of the keys (shard.Region), and no shard ends within a region. So
// a shard decides by itself which rows leave, and the outcome is the same however the keys are sharded.

// budgetedIndexBytes is what a budget charges for the place of a row in the index. It decides which rows leave, so it stays
// as it is, although the index takes half of that.
const budgetedIndexBytes = 24

// reliefPart is the part of a full region that is freed at once, because finding its rows takes a pass over all keys.
const reliefPart = 16

// cost is what a budget charges for a row.
func (t *Table) cost() int64 { return int64(t.stride + keyBytes + budgetedIndexBytes) }

// tenant is a row of a region that is over its budget.
type tenant struct {
	key shard.Key
	// worth is the occurrences per step and byte.
	worth float32
	// table is twice the place of its table, plus one for a value that waits.
	table int32
}

// Evict keeps the rows and waiting values of a shard's tables, which all have Uses, within their share of a budget for all
// shards. Those with the fewest occurrences per byte leave. gone is called as in Expire, with the place of the table.
func Evict(tables []*Table, budget int64, step uint64, gone func(table int, k shard.Key, before []float32)) {
	share := budget / shard.Regions
	evict(withWaiting(tables), share, share-share/reliefPart, step, func(t tenant, row uint32) {
		if at := int(t.table); at%2 == 0 {
			gone(at/2, t.key, tables[at/2].before(row))
			tables[at/2].uncount(t.key)
		}
	})
}

// withWaiting lists each table, and then that of its waiting values, which is nil unless they have exact counts.
func withWaiting(tables []*Table) []*Table {
	all := make([]*Table, 0, 2*len(tables))
	for _, t := range tables {
		if t.sketched() {
			all = append(all, t, nil)
		} else {
			all = append(all, t, t.waiting)
		}
	}
	return all
}

// evict brings the regions that have above so many bytes down to so many. It calls leaving before it takes out a row.
func evict(all []*Table, above, to int64, step uint64, leaving func(t tenant, row uint32)) {
	var used [shard.Regions]int64
	for _, t := range all {
		if t == nil {
			continue
		}
		cost := t.cost()
		sketch := t.sketchCost()
		for region, rows := range t.regions {
			used[region] += int64(rows)*cost + sketch
		}
	}
	var full []int
	for region, bytes := range used {
		if bytes > above {
			full = append(full, region)
		}
	}
	for regions := range slices.Chunk(full, regionsAtOnce) {
		for i, tenants := range tenantsOf(all, regions, step) {
			slices.SortFunc(tenants, func(a, b tenant) int {
				if a.worth != b.worth {
					return cmp.Compare(a.worth, b.worth)
				}
				return cmp.Or(cmp.Compare(spread(a.key), spread(b.key)), cmp.Compare(a.table, b.table))
			})
			for left := used[regions[i]]; left > to && len(tenants) > 0; tenants = tenants[1:] {
				t, k := all[tenants[0].table], tenants[0].key
				if t.common(k) {
					continue
				}
				row := t.find(k, spread(k))
				leaving(tenants[0], row)
				t.remove(row)
				t.expired++
				left -= t.cost()
			}
		}
	}
	for _, t := range all {
		if t != nil && len(full) > 0 {
			t.trim()
		}
	}
}

// regionsAtOnce bounds the memory for ranking rows.
const regionsAtOnce = 8

// tenantsOf lists the rows of each of some regions.
func tenantsOf(tables []*Table, regions []int, step uint64) [][]tenant {
	lists := make([][]tenant, len(regions))
	var listOf [shard.Regions]*[]tenant
	for i, region := range regions {
		listOf[region] = &lists[i]
	}
	for at, t := range tables {
		for first := 0; t != nil && first < t.rows; first += 1 << t.rowBits {
			keys := t.keysOf(t.base[first>>t.rowBits])
			for n, k := range keys[:min(len(keys), t.rows-first)] {
				if list := listOf[shard.Region(k)]; list != nil {
					*list = append(*list, tenant{k, t.Frequency(t.floats(t.at(uint32(first+n))), step) / float32(t.cost()), int32(at)})
				}
			}
		}
	}
	return lists
}
