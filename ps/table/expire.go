package table

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// A row is evicted after ExpireSteps steps without an update. So is the counter of an id that has no row yet.
// Checking all rows in every step would cost too much, so the segments of the index take turns, in rounds of
// an eighth of ExpireSteps. The step of an eviction thus depends only on the key and its last update, and is
// at most one round late. Common and frozen rows stay.
const rounds = 8

// evictionsPerLife is how often a chain of updates calls EvictUnseen in the time after which rows leave (job.Calendar).
const evictionsPerLife = 16

// see notes the last step that has the value of a row.
func (t *Table) see(row []float32, step uint64) {
	// In mode async steps overlap.
	if t.seen > 0 && uint64(math.Float32bits(row[t.seen])) < step {
		row[t.seen] = math.Float32frombits(uint32(step))
	}
}

// Seen returns where a whole row has the last step with its value, as the bits of a number; nil
// where it is not noted.
func (t *Table) Seen(row []float32) []float32 {
	if t.seen == 0 {
		return nil
	}
	return row[t.seen : t.seen+1]
}

// Expired returns the number of rows that have left.
func (t *Table) Expired() uint64 { return t.expired }

// SetExpired sets what Expired counts on from.
func (t *Table) SetExpired(n uint64) { t.expired = n }

// Expire takes out the rows and waiting values whose time has come at a step, and gives their memory
// back. Before, it calls gone with every row: as much of it as UpdateRows would write.
func (t *Table) Expire(step uint64, gone func(k shard.Key, before []float32)) {
	if t.waiting != nil {
		t.waiting.Expire(step, nil)
	}
	if t.schema.ExpireSteps == 0 || step <= t.schema.ExpireSteps {
		return
	}
	if round := t.round(); t.sketched() && step%round == 0 {
		t.fadeLines(step, t.schema.ExpireSteps/round)
	}
	due := t.due(step)
	// From the last one on: the row that takes the place of another one stays.
	slices.SortFunc(due, func(a, b uint32) int { return int(b) - int(a) })
	for _, row := range due {
		if gone != nil {
			gone(*t.key(row), t.before(row))
		}
		t.uncount(*t.key(row))
		t.remove(row)
	}
	t.expired += uint64(len(due))
	if len(due) > 0 {
		t.trim()
	}
}

// EvictUnseen takes out the rows and waiting values that were last seen before a step, except those of the ascending keys lasting.
func (t *Table) EvictUnseen(step uint64, lasting []shard.Key) {
	if t.waiting != nil {
		t.waiting.EvictUnseen(step, lasting)
	}
	if t.seen == 0 || step == 0 {
		return
	}
	if t.sketched() {
		t.fadeLines(step, evictionsPerLife)
	}
	for n := uint32(t.rows); n > 0; n-- { // backwards, because the last row takes the place of one that leaves
		if !t.unseen(n-1, step) {
			continue
		}
		if _, lasts := slices.BinarySearch(lasting, *t.key(n - 1)); !lasts {
			t.uncount(*t.key(n - 1))
			t.remove(n - 1)
			t.expired++
		}
	}
	t.trim()
}

// unseen reports whether a row may leave, and was last seen before a step.
func (t *Table) unseen(n uint32, step uint64) bool {
	row := t.floats(t.at(n))
	return uint64(math.Float32bits(*t.word(row, t.seen))) < step && !t.common(*t.key(n)) && !t.frozen(row)
}

// SetSeen changes the last step with a value, if that has a row. The table must have ExpireSteps.
func (t *Table) SetSeen(k shard.Key, step uint32) {
	n := t.find(k, spread(k))
	if n == none {
		return
	}
	mem := t.writable(n)
	t.unhash(k, mem)
	*t.word(t.floats(mem), t.seen) = math.Float32frombits(step)
	t.rehash(k, mem)
}

// Scale multiplies the weights of all rows.
func (t *Table) Scale(factor float32) {
	for n := range uint32(t.rows) {
		t.ChangeRow(*t.key(n), func(row []float32) {
			for i := range t.width {
				row[i] *= factor
			}
		})
	}
}

// before returns as much of a row as UpdateRows would write, valid until the next call.
func (t *Table) before(row uint32) []float32 { return t.open(t.at(row))[:t.RowBefore()] }

// round returns the steps of one round.
func (t *Table) round() uint64 { return max(1, t.schema.ExpireSteps/rounds) }

// due lists the rows that leave at a step.
func (t *Table) due(step uint64) (rows []uint32) {
	last := step - t.schema.ExpireSteps
	round := t.round()
	for i := range t.index.segments {
		if step%round != uint64(i)*round>>segmentBits {
			continue
		}
		for _, b := range t.index.segments[i].buckets {
			for _, n := range b.rows {
				if n == 0 {
					break
				}
				if t.unseen(n-1, last) {
					rows = append(rows, n-1)
				}
			}
		}
	}
	return rows
}

// remove takes out a row. The last one takes its place.
func (t *Table) remove(row uint32) {
	k, mem := *t.key(row), t.writable(row)
	t.unhash(k, mem)
	t.index.remove(spread(k), row)
	if t.rows--; t.uses > 0 {
		t.regions[shard.Region(k)]--
	}
	t.left(k)
	if last := uint32(t.rows); row != last {
		moved := *t.key(last)
		copy(t.floats(mem), t.floats(t.at(last)))
		*t.key(row) = moved
		t.index.move(spread(moved), last, row)
		if int(row) < len(t.turns) {
			t.turns[row] = turn(moved)
		}
	}
	t.turns = t.turns[:min(len(t.turns), t.rows)]
}

// trim gives back the pages behind the last row. A view may still read them: then another time
// does.
func (t *Table) trim() {
	pages := (t.rows + 1<<t.rowBits - 1) >> t.rowBits
	if pages < len(t.base) && t.pool.views.Load() == nil {
		t.pool.giveBack(t.base[pages:])
		t.base = t.base[:pages]
	}
}
