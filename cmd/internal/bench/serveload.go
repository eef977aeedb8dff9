package bench

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// line takes requests to the server, one behind the other, and tells them when they are answered.
type line interface {
	// send sends a request. It does not wait for the answer.
	send(r dueRequest) error
	hangUp() error
}

// dueRequest is number n of those that were made, and due at a time.
type dueRequest struct {
	n   int
	due time.Time
	of  *sent
}

// latencies are those of answered requests, in milliseconds.
type latencies struct {
	ms     []float64
	failed int
	err    error // the first one
}

// at returns the latency that a share of the requests is not above.
func (l *latencies) at(share float64) float64 {
	if len(l.ms) == 0 {
		return 0
	}
	return l.ms[min(len(l.ms)-1, int(share*float64(len(l.ms))))]
}

// sent is what has gone over a line.
type sent struct {
	line line
	// turn gets something after every answer, if it is set.
	turn chan struct{}
	all  *sync.WaitGroup // of requests without an answer

	mu sync.Mutex
	latencies
}

// send sends a request. It returns false if the line is of no use any more.
func (s *sent) send(n int, due time.Time) bool {
	s.all.Add(1)
	r := dueRequest{n, due, s}
	err := s.line.send(r)
	if err != nil {
		r.answered(err)
	}
	return err == nil
}

// answered notes that the answer to a request is there, or that there will be none.
func (r *dueRequest) answered(err error) {
	took, s := time.Since(r.due), r.of
	s.mu.Lock()
	if err == nil {
		s.ms = append(s.ms, float64(took)/1e6)
	} else if s.failed++; s.err == nil {
		s.err = err
	}
	s.mu.Unlock()
	if s.turn != nil {
		s.turn <- struct{}{}
	}
	s.all.Done()
}

// load sends requests for some time over all lines. With a rate they are due at random times (a Poisson process)
// that do not depend on the answers; otherwise every line gets the next one when the one before is answered.
func (o *ServeOptions) load(ctx context.Context, lines []line, d time.Duration, sleep func(time.Duration)) (*latencies, error) {
	var g sync.WaitGroup
	all := make([]*sent, len(lines))
	end := time.Now().Add(d)
	for i := range lines {
		all[i] = &sent{line: lines[i], all: &g}
	}
	if o.Rate > 0 {
		o.arrive(ctx, all, end, sleep)
	} else {
		for i, s := range all {
			s.turn = make(chan struct{}, 1)
			g.Go(func() {
				for n := i; ctx.Err() == nil && time.Now().Before(end) && s.send(n, time.Now()); n += len(all) {
					<-s.turn
				}
			})
		}
	}
	g.Wait()
	sum := &latencies{}
	for _, l := range all {
		sum.ms = append(sum.ms, l.ms...)
		sum.failed += l.failed
		sum.err = cmp.Or(sum.err, l.err)
	}
	slices.Sort(sum.ms)
	return sum, ctx.Err()
}

// arrive sends requests at random times.
func (o *ServeOptions) arrive(ctx context.Context, all []*sent, end time.Time, sleep func(time.Duration)) {
	rng := rand.New(rand.NewPCG(1, 1))
	all = all[:min(len(all), max(1, int(10*o.Rate)))] // servers close connections that are silent for minutes
	due := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		due = due.Add(time.Duration(rng.ExpFloat64() / o.Rate * float64(time.Second)))
		if !due.Before(end) {
			sleep(time.Until(end))
			return
		}
		sleep(time.Until(due))
		all[n%len(all)].send(n, due)
	}
}
