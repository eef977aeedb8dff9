package task

import (
	"slices"
	"time"
)

const (
	// lateTimes is how many times as long as a step usually takes a lane may be
	// behind the others before another worker is given it as well.
	lateTimes = 8
	// lateMin is more than the time between a push and the report of it.
	lateMin = 2 * time.Second
	// Another worker helps until the lane's owner has caught up. If the lane is late again, the help lasts for at least coverMin,
	// and each further time twice as long, up to coverMax.
	coverMin = 10 * time.Second
	coverMax = 5 * time.Minute
	// reportLag is by how many steps the report of a punctual worker may be behind the shards.
	reportLag = 2
	// stepTimesKept is how many times of steps the usual one is taken from.
	stepTimesKept = 33
)

// Lanes gives the lanes of every step to workers by their speed, and a lane whose worker falls
// behind to a second one. It knows the time only from its caller.
type Lanes struct {
	share *Assignment
	lanes []laneState
	front uint64 // the last step that any lane has reached

	version   uint64 // the last step that all lanes have reached
	reachedAt time.Time
	stepTimes []time.Duration // the newest last

	speeds   speeds
	backups  map[string]string // whose lanes a worker without its own duplicates
	lastLate time.Time         // when a lane was last helped
	leaving  []string
}

// laneState is how far a lane is and who helps with it.
type laneState struct {
	step   uint64
	behind time.Time     // since when another lane has gone further; zero: none has
	cover  string        // the worker that has the lane as well; empty: none
	until  time.Time     // when the help ends at the earliest
	spell  time.Duration // of the next help
	// caughtUp says that the owner has delivered in time since the help began.
	caughtUp bool
}

// NewLanes returns the lanes 0 to n-1, which nobody has yet.
func NewLanes(n int) *Lanes {
	return &Lanes{share: NewAssignment(n), lanes: make([]laneState, n), speeds: speeds{paces: map[string]*pace{}, measured: costs{}}}
}

// PushedBy notes that a worker has delivered a lane of a step. It is called once for each such report.
func (l *Lanes) PushedBy(worker string, lane int, step uint64, now time.Time) {
	if lane < 0 || lane >= len(l.lanes) {
		return
	}
	if l.share.owner[lane] == worker && step+reportLag >= l.version {
		l.lanes[lane].caughtUp = true
	}
	if step <= l.lanes[lane].step {
		return
	}
	l.lanes[lane].step, l.lanes[lane].behind = step, time.Time{}
	l.front = max(l.front, step)
	l.markBehind(now)
}

// Leaving names the workers that are about to end. They go on with their lanes until the next owners deliver them.
func (l *Lanes) Leaving(workers []string) { l.leaving = workers }

// Share is the number of a worker's own lanes, and helped says that it is late with some.
func (l *Lanes) Share(worker string) (lanes int, helped bool) {
	own := l.share.Of(worker)
	for _, i := range own {
		s := l.lanes[i]
		helped = helped || s.cover != "" && !s.caughtUp && !slices.Contains(l.leaving, s.cover)
	}
	return len(own), helped
}

// Reached notes that all shards have applied a step.
func (l *Lanes) Reached(version uint64, now time.Time) {
	if version <= l.version {
		return
	}
	if !l.reachedAt.IsZero() {
		l.stepTimes = append(newest(l.stepTimes, stepTimesKept-1), now.Sub(l.reachedAt)/time.Duration(version-l.version))
	}
	l.version, l.reachedAt = version, now
	l.front = max(l.front, version)
	for i := range l.lanes {
		if s := &l.lanes[i]; s.step < version {
			s.step, s.behind = version, time.Time{}
		}
	}
	l.markBehind(now)
}

func (l *Lanes) markBehind(now time.Time) {
	for i := range l.lanes {
		if s := &l.lanes[i]; s.step < l.front && s.behind.IsZero() {
			s.behind = now
		}
	}
}

// patience is how long a lane may be behind.
func (l *Lanes) patience() time.Duration {
	if len(l.stepTimes) == 0 {
		return coverMin // nothing is known yet
	}
	sorted := slices.Sorted(slices.Values(l.stepTimes))
	return max(lateMin, lateTimes*sorted[len(sorted)/2])
}

// Of returns the worker's lanes in ascending order, those it helps with included.
func (l *Lanes) Of(worker string) []int {
	lanes := append(l.share.Of(worker), l.share.Of(l.backups[worker])...)
	for i := range l.lanes {
		if l.lanes[i].cover == worker && worker != "" {
			lanes = append(lanes, i)
		}
	}
	slices.Sort(lanes)
	return slices.Compact(lanes)
}

// Assign shares the lanes among the living workers and has late ones helped. It
// reports whether anything changed, and which lanes are helped from now on.
func (l *Lanes) Assign(workers []string, now time.Time) (moved bool, covered []int) {
	before := slices.Clone(l.share.owner)
	l.speeds.compare(workers, len(l.lanes), now)
	moved = l.share.rebalanceBranches(workers, &l.speeds)
	for i := range l.lanes {
		s := &l.lanes[i]
		if l.share.owner[i] != before[i] && !s.behind.IsZero() {
			s.behind = now // who has it now has had no time yet
		}
		if l.share.owner[i] != before[i] {
			s.until = time.Time{}
			s.spell = 0
			if slices.Contains(l.leaving, before[i]) {
				s.cover = before[i]
				s.caughtUp = false
			}
		}
		if s.cover != "" && !l.needsCover(i, workers, now) {
			s.cover = ""
			moved = true
			if !s.behind.IsZero() {
				s.behind = now
			}
		}
	}
	late := l.late(now)
	for _, i := range late {
		helper := l.helper(workers, late)
		if helper == "" {
			continue
		}
		s := &l.lanes[i]
		s.cover = helper
		s.caughtUp = false
		s.until = now.Add(s.spell)
		s.spell = min(max(coverMin, 2*s.spell), coverMax)
		l.lastLate = now
		covered = append(covered, i)
		moved = true
	}
	return l.backUp(workers, now) || moved, covered
}

// needsCover reports whether the help with a lane goes on.
func (l *Lanes) needsCover(lane int, workers []string, now time.Time) bool {
	s := l.lanes[lane]
	owner := l.share.owner[lane]
	there := slices.Contains(workers, s.cover) || slices.Contains(l.leaving, s.cover)
	stalled := !s.behind.IsZero() && now.Sub(s.behind) > l.patience()+max(coverMin, s.spell) // then another worker may help
	return there && !stalled && owner != "" && owner != s.cover && (!s.caughtUp || !now.After(s.until))
}

// late lists the lanes that hold the others up for too long and are not helped.
func (l *Lanes) late(now time.Time) (lanes []int) {
	limit := l.patience()
	for i, s := range l.lanes {
		if s.cover == "" && !s.behind.IsZero() && now.Sub(s.behind) > limit {
			lanes = append(lanes, i)
		}
	}
	return lanes
}

// helper is the worker that would finish one more lane first, among those that are neither late
// nor helped themselves; empty when there is none.
func (l *Lanes) helper(workers []string, late []int) string {
	best, least := "", 0.0
	for _, w := range slices.Sorted(slices.Values(workers)) {
		slow := false // the lane's own worker is
		for i, s := range l.lanes {
			slow = slow || l.share.owner[i] == w && (s.cover != "" || slices.Contains(late, i))
		}
		if end := float64(1+len(l.Of(w))) / l.Speed(w); !slow && (best == "" || end < least) {
			best, least = w, end
		}
	}
	return best
}
