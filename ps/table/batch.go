package table

import (
	"fmt"
	"iter"
	"unsafe"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// Many rows at once. A row is two dependent accesses to memory away (bucket and
// row), each of which takes longer than all the arithmetic on it. So the index is asked
// for a block of keys first, and while one group of rows is worked on, the next
// one is on its way. The requests of a group are
// made in one burst: in a large table each waits for an address translation,
// and only in a burst do these overlap.

// How many keys go together: as many accesses as the nearest cache has under way
// when a line or two are read of each, fewer when whole rows are, which else would
// leave that cache before their turn.
const (
	group       = 16
	updateGroup = 8
)

// none is the row of a key that has none.
const none = ^uint32(0)

// linesMax bounds the cache lines that are asked for ahead of each row.
const linesMax = 16

// guesses yields the place of each key and the index's guess of its row, of which it has prefetched so many cache lines.
func (t *Table) guesses(keys []shard.Key, lines int) iter.Seq2[int, uint32] {
	return func(yield func(int, uint32) bool) {
		var room [ledRows]uint32
		for lo := 0; lo < len(keys); lo += len(room) {
			some := keys[lo:min(lo+len(room), len(keys))]
			rows := room[:len(some)]
			t.index.guessAll(rows, some)
			t.askToUpdate(some, rows, lines)
			for i, row := range rows {
				if next := i + updateGroup; i%updateGroup == 0 && next < len(rows) {
					t.askToUpdate(some[next:], rows[next:], lines)
				}
				if !yield(lo+i, row) {
					return
				}
			}
		}
	}
}

// askToUpdate prefetches what the updates of the first group of keys need.
func (t *Table) askToUpdate(keys []shard.Key, rows []uint32, lines int) {
	var at, ofKeys [group]unsafe.Pointer
	n := 0
	for i, row := range rows[:min(updateGroup, len(rows))] {
		if row == none {
			t.askWaiting(keys[i])
			continue
		}
		at[n] = t.at(row)
		ofKeys[n] = unsafe.Pointer(t.key(row))
		n++
	}
	prefetch(&at, n, lines)
	prefetch(&ofKeys, n, 1)
}

// lines returns the most cache lines that the first n bytes of rows can touch.
func lines(n, stride int) int {
	if stride%64 == 0 {
		return min((n+63)/64, linesMax)
	}
	return min((n+59)/64+1, linesMax)
}

// UpdateRows applies one step's gradients, [len(keys), Width], to rows, creating
// those that are absent, in the order of the keys. counts has the occurrences of
// each key; nil stands for step's count. Unless before is nil it gets the weights
// before the update, laid out alike; those of a new row are the initial ones. Of
// a lazy table it gets whole rows, as they were kept (RowBefore).
func (t *Table) UpdateRows(before []float32, keys []shard.Key, counts []uint32, g []float32, step optim.Step) {
	if len(g) != len(keys)*t.width {
		panic(fmt.Sprintf("ps/table: BUG: %d gradients for %d rows of width %d", len(g), len(keys), t.width))
	}
	var old []float32
	size := t.RowBefore()
	for i, guess := range t.guesses(keys, lines(t.stride, t.stride)) {
		if before != nil {
			old = before[i*size:][:size]
		}
		if counts != nil {
			step.Count = counts[i]
		}
		t.update(old, keys[i], guess, g[i*t.width:][:t.width], &step)
	}
	t.updater.end(step)
	t.takeHash(&t.updater)
}
