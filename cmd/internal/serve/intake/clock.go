package intake

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// clockRequests is how many of the last requests tell the time. A quarter of them may have any time.
	clockRequests = 16
	// clockSlack is how far a time may be ahead of those of other requests in any case.
	clockSlack = time.Hour
	// After clockIdle without a request, the machine's clock tells the time, for records that are at most liveAge old.
	clockIdle, liveAge = time.Minute, 7 * 24 * time.Hour
)

// clock knows the time that requests have reached. That is not the machine's time if their times have no zone, or in a replay.
type clock struct {
	// requested counts the scored records until a file takes them over.
	requested atomic.Int64

	mu sync.Mutex
	// times has those of the last requests in a ring, and 0 for a request without one. n counts all requests.
	times [clockRequests]int64
	n     int
	last  time.Time
}

// note takes in a request of some records.
func (c *clock) note(records int, newest int64, now time.Time) {
	c.requested.Add(int64(records))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.times[c.n%clockRequests] = newest
	c.n++
	c.last = now
}

// stamp sets when the labels of some records have come. A record without a believable time gets that time too.
func (c *clock) stamp(records []record, now time.Time) {
	seen, fence, idle := c.read(now)
	for i := range records {
		r := &records[i]
		r.seen = seen
		if idle && (r.at == 0 || r.at > now.Add(-liveAge).UnixMicro()) {
			r.seen = now.UnixMicro()
		}
		if r.at == 0 || r.at > fence {
			r.at = r.seen
		}
	}
}

// read returns the newest time of the last requests, without the times beyond Tukey's fence, which come from wrong clocks.
func (c *clock) read(now time.Time) (seen, fence int64, idle bool) {
	c.mu.Lock()
	times := slices.Clone(c.times[:min(c.n, clockRequests)])
	idle = now.Sub(c.last) > clockIdle
	c.mu.Unlock()
	if len(times) == 0 {
		return 0, countMax, true
	}
	for i, at := range times {
		if at == 0 {
			times[i] = now.UnixMicro()
		}
	}
	slices.Sort(times)
	low, high := times[len(times)/4], times[(3*len(times)-1)/4]
	fence = high + 3*(high-low)/2 + clockSlack.Microseconds()
	beyond, _ := slices.BinarySearch(times, fence+1)
	if idle || len(times) < clockRequests { // they do not tell which records can have been scored
		fence = countMax
	}
	return times[beyond-1], fence, idle
}

// presentStep is how often the time of a request without one advances. It lags by a step, so that all servers score alike while
// feedback is fresh, however their clocks differ.
const presentStep = 10 * time.Minute

func present(now time.Time) int64 { return now.Truncate(presentStep).Add(-presentStep).UnixMicro() }
