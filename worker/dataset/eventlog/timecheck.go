package eventlog

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/worker/dataset"
)

// TimeCheck finds out whether the time column of an event log is a time at all. It merges to the same result in any order.
type TimeCheck struct {
	All          timeRange
	Users, Items timeRanges
}

// timeRange has the oldest and the newest time of some events.
type timeRange struct{ First, Last, Events int64 }

func (r timeRange) with(more timeRange) timeRange {
	if r.Events == 0 || more.Events == 0 {
		return cmp.Or(r, more)
	}
	return timeRange{min(r.First, more.First), max(r.Last, more.Last), r.Events + more.Events}
}

// sampledIDs is how many users or items a TimeCheck follows.
const sampledIDs = 1024

// timeRanges has those of the ids with the lowest keys, which are a random sample.
type timeRanges struct {
	Of map[uint64]timeRange
	// bound is the highest key that can still get into the sample, or 0 while any can.
	bound uint64
}

func (s *timeRanges) add(key uint64, r timeRange) {
	if s.bound != 0 && key > s.bound {
		return
	}
	if s.Of == nil {
		s.Of = map[uint64]timeRange{}
	}
	s.Of[key] = s.Of[key].with(r)
	if len(s.Of) == 2*sampledIDs {
		s.bound = s.keys()[sampledIDs-1]
		maps.DeleteFunc(s.Of, func(key uint64, _ timeRange) bool { return key > s.bound })
	}
}

// keys returns those of the sample in ascending order.
func (s *timeRanges) keys() []uint64 {
	return slices.Sorted(maps.Keys(s.Of))[:min(len(s.Of), sampledIDs)]
}

const (
	// counterStepMax is the mean step of a counter of which only a part of the lines is left, as after a split.
	counterStepMax = 4
	// counterIDs is how many ids with several events it takes to tell a counter.
	counterIDs = 10
)

// consecutive reports whether nine in ten ids have a block of consecutive numbers to themselves. In a file in the order of time,
// other ids lie in between, and positions within each user's events overlap.
func (s *timeRanges) consecutive() bool {
	var ranges []timeRange
	for _, key := range s.keys() {
		if r := s.Of[key]; r.Events > 1 {
			ranges = append(ranges, r)
		}
	}
	slices.SortStableFunc(ranges, func(a, b timeRange) int { return cmp.Compare(a.First, b.First) })
	blocks := 0
	for i, r := range ranges {
		step := float64(r.Last-r.First) / float64(time.Second.Microseconds()) / float64(r.Events-1)
		apart := i == 0 || ranges[i-1].Last < r.First
		if apart && step >= 1 && step <= counterStepMax {
			blocks++
		}
	}
	return len(ranges) >= counterIDs && 10*blocks >= 9*len(ranges)
}

// Add takes in an event.
func (c *TimeCheck) Add(e Event) {
	one := timeRange{e.Time, e.Time, 1}
	c.All = c.All.with(one)
	c.Users.add(e.User, one)
	c.Items.add(e.Item, one)
}

// Merge takes in the events of another check.
func (c *TimeCheck) Merge(more TimeCheck) {
	c.All = c.All.with(more.All)
	for _, key := range more.Users.keys() {
		c.Users.add(key, more.Users.Of[key])
	}
	for _, key := range more.Items.keys() {
		c.Items.add(key, more.Items.Of[key])
	}
}

// Objection says why the column is no time, or is empty.
func (c *TimeCheck) Objection() string {
	switch {
	case c.All.First == c.All.Last:
		return "it has only one value"
	case dataset.IsClock(c.All.Last):
		return ""
	case c.Users.consecutive():
		return "it only numbers the lines of a file that is sorted by user"
	case c.Items.consecutive():
		return "it only numbers the lines of a file that is sorted by item"
	}
	return ""
}
