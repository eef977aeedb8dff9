package frontier

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
)

// Most proposals follow from the score before them, so by itself a search keeps few workers busy. It therefore also names the
// candidates that it is likely to propose next, and idle workers or cores score those. Their points wait in the Store. A wrong
// guess is never read, so the frontier does not depend on the guesses, on the workers or on their cores.

// SearchAhead is Search for the budget of a job. Before it has candidates scored, it tells ahead which ones are likely to follow
// them, the most urgent first. Each call replaces the one before. It also has the point with the given number encoded, if the
// frontier has one; 0 names none.
func SearchAhead(j *job.Job, scorer Scorer, number int, ahead func([]Candidate)) (*Frontier, error) {
	s := newSearch(j.Spec.Budget, scorer)
	s.ahead = ahead
	if j.Spec.From == nil { // a warm start mostly keeps its shape, and needs nothing else
		s.expect([]Candidate{{Cuts: string(Layers)}}, s.early(nil))
	}
	return s.run(number)
}

// expect names the likely candidates, except for those that have been scored.
func (s *search) expect(lists ...[]Candidate) {
	if s.ahead == nil {
		return
	}
	var likely []Candidate
	for _, c := range slices.Concat(lists...) {
		if _, scored := s.scored[c]; !scored && !slices.Contains(likely, c) {
			likely = append(likely, c)
		}
	}
	s.ahead(likely)
}

// usualShrinking is about how many times the full tables are larger than those of search.plain.
const usualShrinking = 100

// early returns the points that need not wait for the last cut: the plain one, the likely ones of some levels, and the uniform
// one, whose worker then has its shape ready.
func (s *search) early(passed []float64) []Candidate {
	baselines := s.baselines(levels[1])
	if s.budget.Serving != job.AutoBudget {
		baselines = append(baselines[:1], s.baselines(0)...)
	}
	guess := *s
	if len(passed) > 0 {
		guess.plain.TableBytes = s.points[0].TableBytes / usualShrinking
	}
	return slices.Concat(baselines[:1], guess.planned(passed), baselines[1:])
}

// expectBesideCut names the kinds of cuts that are tried in turn if this one is too dear, and the points of the levels that no
// further shape is good enough for.
func (s *search) expectBesideCut(last Point, kind byte, kinds []byte, prices map[byte]float64) {
	var instead []Candidate
	for _, other := range slices.SortedStableFunc(slices.Values(kinds), func(a, b byte) int { return cmp.Compare(prices[a], prices[b]) }) {
		if other != kind && !math.IsInf(prices[other], 1) {
			instead = append(instead, Candidate{Cuts: last.Cuts + string(other)})
		}
	}
	next := min(1, len(instead))
	passed := slices.DeleteFunc(slices.Clone(levels), func(level float64) bool { return last.ShapeLoss <= level })
	early := s.early(passed)
	s.expect(early[:1], instead[:next], early[1:], instead[next:])
}

// later returns the points that are likely to follow the planned ones. A tolerance mostly lies among the lower levels, so these come first.
func (s *search) later() []Candidate {
	if s.budget.Serving != job.AutoBudget {
		return s.baselines(0)
	}
	var between []float64
	for i := 1; i < len(levels); i++ {
		between = append(between, math.Sqrt(levels[i-1]*levels[i]))
	}
	return s.planned(between)
}
