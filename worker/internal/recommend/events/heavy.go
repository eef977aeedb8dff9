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

// linesMax bounds the Lines of one share's survey, which travels through the coordinator.
const linesMax = 1000

// dropRareLines keeps the Lines of the users who have the most choices of the sample.
func (s *survey) dropRareLines() {
	choices := map[uint64]int{}
	for _, m := range s.Sample {
		choices[m.User]++
	}
	maps.DeleteFunc(s.Lines, func(user uint64, _ string) bool { return choices[user]*linesMax < len(s.Sample) })
}

// notice points at the heaviest user of a sample, if less than half of that user's choices count and they are at least a share of it.
// It gives a line of the log and not the id, because reports reach people who may not read the log.
func (q quotas) notice(sample []moment, lines map[uint64]string, least float64, of string) string {
	var heaviest moment
	for _, m := range sample {
		if share, heavy := q[m.User]; heavy && !m.Earlier && share < cmp.Or(q[heaviest.User], 0.5) {
			heaviest = m
		}
	}
	others := slices.DeleteFunc(slices.Clone(sample), func(m moment) bool { return m.User == heaviest.User })
	share := 1 - float64(len(others))/float64(max(1, len(sample)))
	line := lines[heaviest.User]
	if line == "" || share < least {
		return ""
	}
	return fmt.Sprintf("one user has %.0f%% of %s (one is at %s), so only some of these count: if it is a bot or the id of all guests, list it in spec.data.events.forget",
		100*share, of, line)
}
