package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// value is a key in a field.
type value struct {
	key   shard.Key
	field int32
}

// fieldTables has the table of each field. Behind the plan's fields there is one for each table, whose values are its common
// rows. Then each field comes again, for the samples that have no value in it. These, and fields without rows, have the
// table behind the last one.
type fieldTables struct {
	plan *embedding.Plan
	of   []int32
	// empty is the first of the fields that come again.
	empty     int32
	tracks    []embedding.Track
	sequences bool // some field is one
	// common are the values of all common rows. Every lane reads and pushes them.
	common []value
	// commonAt has the place among them for each field of the plan that has one.
	commonAt []uint32
	// sharesCommon says that two fields have the same common row.
	sharesCommon bool
}

func newFieldTables(p *embedding.Plan) *fieldTables {
	f := &fieldTables{plan: p, tracks: p.Tracks(), sequences: p.HasSequences()}
	for _, parts := range p.Fields {
		table := len(p.Tables)
		if len(parts) > 0 {
			table = parts[0].Table
		}
		f.of = append(f.of, int32(table))
	}
	for table := range p.Tables {
		for _, k := range p.Tables[table].Common {
			f.common = append(f.common, value{k, int32(len(f.of))})
		}
		f.of = append(f.of, int32(table))
	}
	f.empty = int32(len(f.of))
	for range p.Fields {
		f.of = append(f.of, int32(len(p.Tables)))
	}
	f.commonAt = make([]uint32, len(f.of))
	taken := map[value]bool{}
	for field, parts := range p.Fields {
		if len(parts) > 0 && len(p.Tables[parts[0].Table].Common) > 0 {
			part := &parts[0]
			common := value{p.Tables[part.Table].Common[part.Common], int32(len(p.Fields) + part.Table)}
			f.commonAt[field] = uint32(slices.Index(f.common, common))
			f.sharesCommon = f.sharesCommon || taken[common]
			taken[common] = true
		}
	}
	return f
}

// valueOf returns the value of a key in a field, with the key of its row.
func (f *fieldTables) valueOf(k shard.Key, field int) value {
	if k == emptyKey && f.sequences {
		return value{k, int32(field) + f.empty}
	}
	if parts := f.plan.Fields[field]; len(parts) > 0 && parts[0].Key.Buckets > 0 {
		k = parts[0].Key.Row(k)
	}
	return value{k, int32(field)}
}

// commonOf returns what a value without a row reads.
func (f *fieldTables) commonOf(v value) value {
	if int(v.field) >= len(f.plan.Fields) {
		return v
	}
	return f.common[f.commonAt[v.field]]
}

// valueSorter brings values into the order of their tables and keys, in which rows are pulled and pushed.
type valueSorter struct {
	byTable [][]entry
	keys    keySorter
}

// sort sorts the values, and returns the new place of each in the memory of ranks.
func (s *valueSorter) sort(ranks []uint32, values []value, fields *fieldTables) []uint32 {
	s.byTable = Grow(s.byTable, len(fields.plan.Tables)+1)
	for table := range s.byTable {
		s.byTable[table] = s.byTable[table][:0]
	}
	for i, v := range values {
		own := &s.byTable[fields.of[v.field]]
		*own = append(*own, entry{key: v.key, at: int32(i), field: v.field})
	}
	ranks = Grow(ranks, len(values))
	rank := uint32(0)
	for _, own := range s.byTable {
		for _, e := range s.keys.sort(own) {
			values[rank] = value{e.key, e.field}
			ranks[e.at] = rank
			rank++
		}
	}
	return ranks
}

// numbering numbers values from 0, in the order in which it meets them.
type numbering struct {
	values []value
	slots  []uint32 // a hash table of the numbers plus 1
}

// reserve makes room for so many further values, so that the table stays at most half full.
func (n *numbering) reserve(more int) {
	size := max(minSlots, len(n.slots))
	for size < 2*(len(n.values)+more) {
		size *= 2
	}
	if size == len(n.slots) {
		return
	}
	n.slots = make([]uint32, size)
	known := n.values
	n.values = n.values[:0]
	for _, v := range known {
		n.of(v)
	}
}

// of returns the number of a value. A new one needs reserved room.
func (n *numbering) of(v value) uint32 {
	for at := slotOf(v.key); ; at++ {
		slot := &n.slots[at&uint64(len(n.slots)-1)]
		if *slot == 0 {
			n.values = append(n.values, v)
			*slot = uint32(len(n.values))
		}
		if n.values[*slot-1] == v {
			return *slot - 1
		}
	}
}

// all returns the number of each value, in the memory of numbers. It reads the first slots of many values and then the values
// that these name, so that the cache misses overlap.
func (n *numbering) all(numbers []uint32, values []value) []uint32 {
	const together = 256
	n.reserve(len(values))
	numbers = Grow(numbers, len(values))
	for lo := 0; lo < len(values); lo += together {
		hi := min(lo+together, len(values))
		for i := lo; i < hi; i++ {
			numbers[i] = n.slots[slotOf(values[i].key)&uint64(len(n.slots)-1)] - 1
		}
		for i := lo; i < hi; i++ {
			if guess := numbers[i]; guess >= uint32(len(n.values)) || n.values[guess] != values[i] {
				numbers[i] = n.of(values[i])
			}
		}
	}
	return numbers
}
