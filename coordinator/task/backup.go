package task

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// backUp lets each worker without lanes duplicate those of another one, the slowest first. That hides brief stalls, and shows
// when a slow worker has recovered. Duplicates cost processor time and room in the logs, so they begin only when some
// worker is slow or has been late. It reports whether anything has changed.
func (l *Lanes) backUp(workers []string, now time.Time) bool {
	before := l.backups
	l.backups = map[string]string{}
	if len(l.speeds.planned) == 0 && now.Sub(l.lastLate) > coverMax {
		return len(before) > 0
	}
	spells := map[string]time.Duration{}
	load := map[string]float64{}
	for i, w := range l.share.owner {
		spells[w] = max(spells[w], l.lanes[i].spell)
		load[w] += l.speeds.measured.of(w)
	}
	var idle, owners []string
	for _, w := range slices.Sorted(slices.Values(workers)) {
		if load[w] == 0 {
			idle = append(idle, w)
		} else {
			owners = append(owners, w)
		}
	}
	slices.SortStableFunc(idle, func(a, b string) int { return cmp.Compare(l.Speed(b), l.Speed(a)) })
	slices.SortStableFunc(owners, func(a, b string) int { return cmp.Or(cmp.Compare(spells[b], spells[a]), cmp.Compare(load[b], load[a])) })
	for i := range min(len(idle), len(owners)) {
		l.backups[idle[i]] = owners[i]
	}
	return !maps.Equal(before, l.backups)
}
