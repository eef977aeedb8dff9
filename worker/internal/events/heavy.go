package events

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
)

// A user is heavy with more than a hundredth of the choices, and more than ten times those of the median user. Only so many of them
// count, so that a crawler or the id of all guests decides nothing. The history stays whole.
const heavyShare, heavyTimes, heavyLeast = 0.01, 10, 20

// quotas has, for each heavy user, the share of the choices that count.
type quotas map[uint64]float64

// counts draws by a hash of the event, which is independent of the one that has drawn the sample.
func (q quotas) counts(user, eventHash uint64) bool {
	share, heavy := q[user]
	return !heavy || float64(random.Word(eventHash, 1)) < share*math.MaxUint64
}

// counted returns the part of a sample that counts.
func (q quotas) counted(sample []moment) []moment {
	return slices.DeleteFunc(slices.Clone(sample), func(m moment) bool { return !q.counts(m.User, m.Hash) })
}

// quotasOf finds the heavy users of a sample.
func quotasOf(sample []moment) quotas {
	choices, q := map[uint64]int{}, quotas{}
	for _, m := range sample {
		choices[m.User]++
	}
	sizes := slices.Sorted(maps.Values(choices))
	if len(sizes) == 0 {
		return q
	}
	least, most := max(heavyLeast, heavyTimes*sizes[len(sizes)/2]), len(sample)
	for range 3 { // the hundredth is one of the choices that count
		counted := 0
		for _, n := range sizes {
			counted += min(n, most)
		}
		most = max(least, int(heavyShare*float64(counted)))
	}
	for user, n := range choices {
		if n > most {
			q[user] = float64(most) / float64(n)
		}
	}
	return q
}

// notice names the heaviest user of a sample, if less than half of that user's choices count and they are at least a share of it.
func (q quotas) notice(sample []moment, least float64, of string) string {
	var heaviest moment
	for _, m := range sample { // the histories of an earlier model have no ids
		if share, heavy := q[m.User]; heavy && m.UserID != "" && share < cmp.Or(q[heaviest.User], 0.5) {
			heaviest = m
		}
	}
	others := slices.DeleteFunc(slices.Clone(sample), func(m moment) bool { return m.User == heaviest.User })
	share := 1 - float64(len(others))/float64(max(1, len(sample)))
	if heaviest.UserID == "" || share < least {
		return ""
	}
	return fmt.Sprintf("user %.40q has %.0f%% of %s, so only some of these count: if it is a bot or the id of all guests, list it in spec.data.events.forget",
		heaviest.UserID, 100*share, of)
}
