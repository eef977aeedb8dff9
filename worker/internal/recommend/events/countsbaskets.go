package events

import (
	"cmp"
	"context"
	"io"
	"math"
	"slices"
)

// basketReach is how many items on each side of it an item of a basket is paired with, which bounds the cost of large baskets.
const basketReach = 50

// basketLine is an item in a basket, which is what one user has chosen at one time.
type basketLine struct {
	item int32
	// The basket has the lines [from, to).
	from, to int32
	weight   float32
}

// weighed is an event with the weight that it has as a companion.
type weighed struct {
	Event
	weight float32
}

// appendBaskets adds the baskets among one user's events that have several items. It reorders the events.
func appendBaskets(lines []basketLine, own []weighed) []basketLine {
	slices.SortStableFunc(own, func(a, b weighed) int { return cmp.Compare(a.Time, b.Time) })
	for len(own) > 0 {
		from, at := len(lines), own[0].Time
		for ; len(own) > 0 && own[0].Time == at; own = own[1:] {
			if last := len(lines) - 1; last >= from && lines[last].item == own[0].Item { // another action with the same item
				lines[last].weight = max(lines[last].weight, own[0].weight)
			} else {
				lines = append(lines, basketLine{item: own[0].Item, weight: own[0].weight})
			}
		}
		if len(lines) == from+1 {
			lines = lines[:from]
		}
		for i := from; i < len(lines); i++ {
			lines[i].from, lines[i].to = int32(from), int32(len(lines))
		}
	}
	return lines
}

// findCompanions adds up those of the wanted items. A pair says less in a large basket, so its weight falls with the size.
func (c *Counted) findCompanions(ctx context.Context, lines []basketLine, wanted []bool) error {
	itemAt := func(i int) int32 { return lines[i].item }
	found, err := strongest(ctx, wanted, len(lines), itemAt, func(i int32, add func(other int32, weight float32)) {
		l := lines[i]
		beside := lines[max(l.from, i-basketReach):min(l.to, i+basketReach+1)]
		size := float32(math.Sqrt(float64(len(beside) - 1)))
		for _, other := range beside {
			if other.item != l.item {
				add(other.item, other.weight/size)
			}
		}
	})
	for item, companions := range found {
		c.Items[item].Companions = companions
	}
	return err
}

// NewestOf returns the held-out events of some users, by their keys. It takes any counts of the folder.
func (f *Folder) NewestOf(ctx context.Context, c *Counts, users map[uint64]bool) (map[uint64][]Event, error) {
	all := make(map[uint64][]Event, len(users))
	err := f.read(ctx, UsersFile, func(r io.Reader) error {
		return c.eachUser(r, func(user uint64, history []Event) error {
			if users[user] {
				all[user] = slices.Clone(slices.DeleteFunc(history, func(e Event) bool { return !e.Newest }))
			}
			return nil
		})
	})
	return all, err
}
