package task

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// The workers are compared in rounds, each of at least roundTime and roundSteps.
	roundTime  = time.Second
	roundSteps = 4
	// A worker counts as slower once slowerRounds in a row show it. Counting as faster takes longer, so that a machine with
	// a noisy neighbor does not win and lose lanes all the time.
	slowerRounds = 3
	fasterRounds = 8
	// Costs within this factor of each other count as equal.
	tolerance = 1.25
	// A worker that is busy for less than this share of the time holds up nobody.
	busyMin = 0.2
	// Lanes move only if a step then takes at most this share of its time.
	worthMoving = 0.85
	// A worker from this cost on gets no lanes. It could do few, and such machines tend to stall.
	costMax = 4
)

// effort is how long a worker has been busy, and with how many lanes.
type effort struct {
	seconds float64
	lanes   uint64
}

// pace is what is known of one worker's speed.
type pace struct {
	total  effort    // as last reported
	round  effort    // in the round under way
	recent []float64 // the costs in the last rounds, the newest last
}

// costs has the time that workers take for a lane, in multiples of the usual one. It leaves out those that take the usual time.
// Being relative, it stays empty when a whole machine is overloaded or the batch grows.
type costs map[string]float64

func (c costs) of(worker string) float64 { return cmp.Or(c[worker], 1) }

// speeds compares the workers of a job.
type speeds struct {
	paces map[string]*pace
	began time.Time // the round under way
	// measured are the costs as they are, planned those by which the lanes are shared.
	measured, planned costs
}

// Worked notes that a worker has been busy for so many seconds since it started, in which it has computed so many lanes.
func (l *Lanes) Worked(worker string, seconds float64, lanes uint64) {
	p := l.speeds.paces[worker]
	switch {
	case p == nil || lanes < p.total.lanes:
		p = &pace{}
		l.speeds.paces[worker] = p
	case lanes == p.total.lanes:
		return
	default:
		p.round.seconds += seconds - p.total.seconds
		p.round.lanes += lanes - p.total.lanes
	}
	p.total = effort{seconds, lanes}
}

// Speed is that of a worker, where 1 is the usual one.
func (l *Lanes) Speed(worker string) float64 { return 1 / l.speeds.measured.of(worker) }

// SetsPace reports whether a worker needs clearly longer for its lanes than any other.
func (l *Lanes) SetsPace(worker string) bool {
	others := map[string]int{}
	for _, w := range l.share.owner {
		others[w]++
	}
	own := float64(others[worker]) / l.Speed(worker)
	delete(others, worker)
	return own > tolerance*l.speeds.measured.stepTime(others)
}

// compare ends the round if it is long enough, and forgets the workers that are gone.
func (s *speeds) compare(workers []string, lanes int, now time.Time) {
	took := now.Sub(s.began)
	if took < roundTime {
		return
	}
	computed := 0
	each := map[string]float64{}
	for w, p := range s.paces {
		if !slices.Contains(workers, w) {
			delete(s.paces, w)
			delete(s.measured, w)
			delete(s.planned, w)
		} else if p.round.seconds > 0 {
			computed += int(p.round.lanes)
			each[w] = p.round.seconds / float64(p.round.lanes)
		}
	}
	if computed < roundSteps*lanes {
		return
	}
	s.began = now
	usual := median(slices.Collect(maps.Values(each)))
	for w, seconds := range each {
		p := s.paces[w]
		cost := seconds / usual
		if p.round.seconds < busyMin*took.Seconds() {
			cost = min(cost, max(1, s.measured.of(w)))
		}
		p.round = effort{}
		p.recent = append(newest(p.recent, fasterRounds-1), cost)
		s.judge(w, p.recent)
	}
}

// judge changes a worker's cost if its recent rounds agree that it is wrong.
func (s *speeds) judge(worker string, recent []float64) {
	cost := s.measured.of(worker)
	last := newest(recent, slowerRounds)
	usual := func(c float64) bool { return c < tolerance && c > 1/tolerance }
	switch {
	case len(last) == slowerRounds && slices.Min(last) > cost*tolerance:
		cost = median(last)
	case len(recent) < fasterRounds:
	case slices.Max(recent) < cost/tolerance, usual(slices.Min(recent)) && usual(slices.Max(recent)):
		cost = median(recent)
	}
	s.measured[worker] = cost
	if usual(cost) {
		delete(s.measured, worker)
	}
}

func newest[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

// median is the lower one, so that the faster of two workers is the usual one.
func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[(len(all)-1)/2] }

// quotas returns how many lanes each of the sorted workers is to have, or nil for even shares.
func (s *speeds) quotas(workers []string, held map[string][]int, lanes int) map[string]int {
	if len(s.measured) == 0 || len(workers) == 0 {
		s.planned = nil
		return nil
	}
	quota := s.planned.quotas(workers, held, lanes)
	better := s.measured.quotas(workers, held, lanes)
	if s.measured.stepTime(better) <= worthMoving*s.measured.stepTime(quota) {
		s.planned = maps.Clone(s.measured)
		quota = better
	}
	if len(s.planned) == 0 {
		return nil
	}
	return quota
}

// quotas gives each lane to the worker that would finish it first, and of equals to one that holds it already.
func (c costs) quotas(workers []string, held map[string][]int, lanes int) map[string]int {
	fit := slices.DeleteFunc(slices.Clone(workers), func(w string) bool { return c.of(w) >= costMax })
	if len(fit) == 0 {
		fit = workers
	}
	quota := map[string]int{}
	end := func(w string) float64 { return c.of(w) * float64(quota[w]+1) }
	spare := func(w string) int { return len(held[w]) - quota[w] }
	for range lanes {
		first := slices.MinFunc(fit, func(a, b string) int { return cmp.Or(cmp.Compare(end(a), end(b)), spare(b)-spare(a)) })
		quota[first]++
	}
	return quota
}

func (c costs) stepTime(quota map[string]int) (longest float64) {
	for w, lanes := range quota {
		longest = max(longest, c.of(w)*float64(lanes))
	}
	return longest
}
