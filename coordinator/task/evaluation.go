package task

import (
	"slices"
	"time"
)

// Evaluation shares the blocks of one evaluation among workers.
type Evaluation struct {
	assignment *Assignment
	left       int

	// extra is the late block that a worker has besides its owner.
	extra map[string]int
	// At since, so many blocks were left for the first time, or late ones were last given out. longest is the longest
	// wait for a block before any was late.
	since    time.Time
	leftThen int
	longest  time.Duration
}

// NewEvaluation returns an evaluation of n blocks, none of them done.
func NewEvaluation(n int) *Evaluation {
	return &Evaluation{assignment: NewAssignment(n), left: n, extra: map[string]int{}}
}

// Done notes that a block's scores have arrived and reports whether they are
// the first.
func (e *Evaluation) Done(block int) bool {
	if e.assignment.done[block] {
		return false
	}
	e.assignment.done[block] = true
	e.left--
	return true
}

// Has reports whether a block is done.
func (e *Evaluation) Has(block int) bool { return e.assignment.done[block] }

// Left is the number of blocks still wanted.
func (e *Evaluation) Left() int { return e.left }

// Of returns the blocks asked of a worker since the last rebalancing.
func (e *Evaluation) Of(worker string) []int {
	blocks := e.assignment.Of(worker)
	if block, ok := e.extra[worker]; ok && !e.Has(block) && !slices.Contains(blocks, block) {
		return append(slices.DeleteFunc(blocks, e.Has), block)
	}
	return blocks
}

// blockPatience is how long no block must have arrived at least before the missing ones are late.
const blockPatience = 2 * time.Second

// Overtake gives each late block to one more of the idle workers, and returns these blocks. Call it after Rebalance, which
// never moves a worker's last block.
func (e *Evaluation) Overtake(workers []string, now time.Time) (late []int) {
	if e.leftThen != e.left {
		if !e.since.IsZero() && len(e.extra) == 0 {
			e.longest = max(e.longest, now.Sub(e.since))
		}
		e.since, e.leftThen = now, e.left
	}
	if now.Sub(e.since) < max(blockPatience, 2*e.longest) {
		return nil
	}
	idle := slices.DeleteFunc(slices.Clone(workers), func(w string) bool { return len(slices.DeleteFunc(e.Of(w), e.Has)) > 0 })
	for block, done := range e.assignment.done {
		if !done && len(late) < len(idle) {
			e.extra[idle[len(late)]], late = block, append(late, block)
		}
	}
	if len(late) > 0 {
		e.since, e.longest = now, max(blockPatience, 2*e.longest) // the blocks may just be slow
	}
	return late
}

// Rebalance shares the unfinished blocks when that is needed: a worker with
// blocks is gone, or one has none left while another has at least two. A
// worker in the middle of its share is not disturbed for less. It reports
// whether anything changed.
func (e *Evaluation) Rebalance(workers []string) bool {
	left := make(map[string]int, len(workers))
	for _, w := range workers {
		left[w] = 0
	}
	orphans, most := false, 0
	for block, w := range e.assignment.owner {
		if e.assignment.done[block] {
			continue
		}
		if _, live := left[w]; !live {
			orphans = true
			continue
		}
		left[w]++
		most = max(most, left[w])
	}
	idle := slices.ContainsFunc(workers, func(w string) bool { return left[w] == 0 })
	if orphans || idle && most >= 2 {
		return e.assignment.Rebalance(workers)
	}
	return false
}
