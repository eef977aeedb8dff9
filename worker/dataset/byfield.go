package dataset

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
)

// Counting and numbering go through the blocks of the training split field by field. Most blocks have a dictionary for each field,
// so a value is then looked at once in a block, and not once in each record.

// Column has one field of a model in the records of a block.
type Column = derive.Column

// Bins has the values that the numbers of a quantile field read, and Position is one such number.
type (
	Bins[V any] = derive.Bins[V]
	Position    = derive.Position
)

// BinValues is the most values that a Position reads.
const BinValues = derive.BinValues

// MapBins returns the bins of a column with other values in place of their keys.
func MapBins[V any](b *Bins[shard.Key], of func(shard.Key) V) Bins[V] { return derive.MapBins(b, of) }

// Records are consecutive records of a split, as training reads them.
type Records struct {
	// First is the row number of the first record.
	First int64
	// Rest has all that the records have beside their fields.
	Rest   Batch
	Fields []Column
}

// Share is some blocks of the training split, in the order of the files.
type Share struct {
	split *Split
	units []int
}

// ShareOf returns the blocks that some lanes read.
func (o *Order) ShareOf(lanes []int) Share {
	s := Share{split: o.split}
	for part, deal := range o.deals {
		first, end := o.split.parts[part], o.split.parts[part+1]
		for unit := first; unit < end && deal == nil; unit++ {
			s.units = append(s.units, unit)
		}
		for i := 0; i < len(lanes) && deal != nil; i++ {
			for _, unit := range deal().Units(lanes[i]) {
				s.units = append(s.units, first+unit)
			}
		}
	}
	slices.Sort(s.units)
	s.units = slices.Compact(s.units)
	return s
}

// divide returns one worker's share of the blocks. Each block is in one share, by its lanes, so that a worker gets what it will train on.
func (o *Order) divide(share, shares int) Share {
	s := Share{split: o.split}
	owners := make([]int, len(o.split.units))
	for unit := range owners {
		owners[unit] = unit * shares / len(owners)
	}
	for lane := 0; lane < o.lanes && o.ByLane(); lane++ {
		for _, unit := range o.ShareOf([]int{lane}).units {
			owners[unit] = lane * shares / o.lanes
		}
	}
	for unit, owner := range owners {
		if owner == share {
			s.units = append(s.units, unit)
		}
	}
	return s
}

// Rows returns the number of records.
func (s Share) Rows() (rows int64) {
	for _, unit := range s.units {
		rows += int64(s.split.units[unit].rows)
	}
	return rows
}

// collectBytes is after how many bytes of released blocks the garbage collector runs, so that their successors get their memory.
const collectBytes = 64 << 20

// Hand calls take for the records of each block, on all cores. The cache releases a block once take has it, because
// training will not read it again. The Records are valid during the call.
func (s Share) Hand(ctx context.Context, take func(thread int, records *Records) error) error {
	p, set := s.split, s.split.set
	units := s.unitsAt(s.units)
	runs := cutIntoRuns(units, runtime.GOMAXPROCS(0))
	var released atomic.Int64
	_, err := parallel.Map(len(runs), len(runs), func(run int) (none struct{}, err error) {
		records := Records{Fields: make([]Column, len(set.fields))}
		for _, i := range runs[run] {
			b, err := set.fetch(ctx, units[i], false)
			if err != nil {
				return none, err
			}
			records.First = p.start[s.units[i]]
			set.fillColumns(&records, b)
			if err := take(run, &records); err != nil {
				return none, err
			}
			bytes := set.cache.release(units[i])
			if released.Add(bytes)%collectBytes < bytes {
				runtime.GC()
			}
		}
		return none, nil
	})
	return err
}

func (s Share) unitsAt(numbers []int) (units []*unit) {
	for _, number := range numbers {
		units = append(units, s.split.units[number])
	}
	return units
}

func (s *Set) fillColumns(records *Records, b *block.Block) {
	b.SetRest(&records.Rest)
	s.numbers.Apply(&records.Rest)
	crosses := s.crossesOf(b)
	for field := range records.Fields {
		records.Fields[field].Set(s.derived, field, b, crosses)
	}
}

// crossesOf returns the crosses of a block's records, or nil if the model has none.
func (s *Set) crossesOf(b *block.Block) *block.Block {
	if len(s.fields) == b.Fields {
		return nil
	}
	return s.derived.Crosses(b)
}
