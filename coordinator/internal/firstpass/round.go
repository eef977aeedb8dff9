// Package firstpass decides which worker does which piece of the first pass over a job's data. It has no clock and no
// network, and it does not know what pieces and results mean (worker/dataset does).
//
// Pieces are dealt evenly and in consecutive runs, and are not taken from a worker merely because another one is a little
// faster: each should read only its share. Equal pieces have equal results, so one may be done twice without harm.
package firstpass

import (
	"slices"
	"time"
)

// patienceMin is how long a worker is idle at least before it takes over the piece of a slow one.
const patienceMin = 10 * time.Second

// Round is some pieces, and then the merging of their results.
type Round struct {
	// State is handed to the merge.
	State []byte
	// Results keeps what the workers send.
	Results Spool
	pieces  []piece
	// workers are those among whom the pieces were dealt last.
	workers []string
	// longest is what a piece has taken at most.
	longest time.Duration
	// idle is since when a worker has found nothing to do.
	idle   map[string]time.Time
	merger string
	// mergeLate is when another worker may merge as well.
	mergeLate time.Time
}

type piece struct {
	work    []byte
	result  *Blob
	done    bool
	owner   string
	doubted bool      // one worker has failed at it
	began   time.Time // zero unless its owner works on it
}

// NewRound returns a round in which nothing is done. Without pieces it is only a merge.
func NewRound(state []byte, pieces [][]byte) *Round {
	r := &Round{State: state, pieces: make([]piece, len(pieces)), idle: map[string]time.Time{}}
	for i, work := range pieces {
		r.pieces[i].work = work
	}
	return r
}

// Progress returns how many pieces are done, and how many there are.
func (r *Round) Progress() (done, all int) {
	for _, p := range r.pieces {
		if p.done {
			done++
		}
	}
	return done, len(r.pieces)
}

// Next returns a piece for a worker; false if it has none now. workers are all that take part or are about to, sorted.
func (r *Round) Next(worker string, workers []string, now time.Time) (number int, work []byte, ok bool) {
	if !slices.Equal(workers, r.workers) {
		r.deal(workers)
	}
	number = slices.IndexFunc(r.pieces, func(p piece) bool { return !p.done && p.owner == worker })
	if number < 0 {
		if r.idle[worker].IsZero() {
			r.idle[worker] = now
		}
		patience := max(patienceMin, 2*r.longest)
		for i, p := range r.pieces { // the last one, which its owner would come to last
			if !p.done && now.Sub(r.idle[worker]) > patience && (p.began.IsZero() || now.Sub(p.began) > patience) {
				number = i
			}
		}
	}
	if number < 0 {
		return 0, nil, false
	}
	delete(r.idle, worker)
	p := &r.pieces[number]
	p.owner, p.began = worker, now
	return number, p.work, true
}

// deal gives the pieces that nobody has begun to those who have had the fewest.
func (r *Round) deal(workers []string) {
	r.workers = workers
	if len(workers) == 0 {
		return
	}
	had, gets := make([]int, len(workers)), make([]int, len(workers))
	var free []*piece
	for i := range r.pieces {
		p := &r.pieces[i]
		if w := slices.Index(workers, p.owner); w >= 0 && (p.done || !p.began.IsZero()) {
			had[w]++
		} else if !p.done {
			free = append(free, p)
		}
	}
	for range free {
		w := slices.Index(had, slices.Min(had))
		had[w]++
		gets[w]++
	}
	for w, n := range gets {
		for _, p := range free[:n] {
			p.owner, p.began = workers[w], time.Time{}
		}
		free = free[n:]
	}
}

// Done takes the result of a piece. A failure may be the machine's, so another worker tries the piece too. If that fails as
// well, the pieces behind it are not needed.
func (r *Round) Done(number int, result *Blob, failed bool, now time.Time) {
	if number >= len(r.pieces) || r.pieces[number].done {
		return
	}
	p := &r.pieces[number]
	if !p.began.IsZero() {
		r.longest = max(r.longest, now.Sub(p.began))
	}
	if failed && !p.doubted && len(r.workers) > 1 {
		p.doubted = true
		p.owner = r.workers[(slices.Index(r.workers, p.owner)+1)%len(r.workers)]
		p.began = time.Time{}
		return
	}
	p.work, p.result, p.done = nil, result, true
	if failed {
		r.pieces = r.pieces[:number+1]
	}
}

// Merge returns the results if all are there and the worker is the one to merge them: the first to ask, or the first after
// that one has left or is late.
func (r *Round) Merge(worker string, workers []string, now time.Time) (results []*Blob, ok bool) {
	if done, all := r.Progress(); done < all || r.merger != worker && slices.Contains(workers, r.merger) && now.Before(r.mergeLate) {
		return nil, false
	}
	r.merger, r.mergeLate = worker, now.Add(max(patienceMin, 2*r.longest))
	for _, p := range r.pieces {
		results = append(results, p.result)
	}
	return results, true
}

// Leave notes that a worker does not finish what it has begun.
func (r *Round) Leave(worker string) {
	if r.merger == worker {
		r.merger = ""
	}
	for i := range r.pieces {
		if p := &r.pieces[i]; p.owner == worker && !p.done {
			p.began = time.Time{}
		}
	}
}
