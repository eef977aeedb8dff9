package strategy

import (
	"cmp"
	"slices"
)

// spend follows a strategy that chooses precisions, too, and spends what it has left of the
// budget: each round measures what one choice more and one choice less of every field do to
// the winner, by itself. Then it buys what gains most per byte, first with the bytes that are
// left, then with those of what loses least.
type spend struct {
	sequel
	// base is the winner that is changed, steps what was tried; traded tells that
	// their combinations were asked for.
	base   Trial
	steps  []step
	traded bool
}

// step is another choice of one field, and by how much larger the candidate is then.
type step struct {
	field, choice int
	candidate     Candidate
	bytes         int64
	gain          float64
}

// spendRounds bounds the rounds, trades the combinations of each.
const (
	spendRounds = 8
	trades      = 12
)

// Ask implements Strategy.
func (s *spend) Ask() []Candidate {
	if !s.over {
		if c := s.Strategy.Ask(); len(c) > 0 {
			return c
		}
		s.over = true
		if c := uniforms(s.space, s.limit); len(c) > 0 {
			return c // nothing shall win that one width for all beats
		}
	}
	if s.steps != nil && !s.traded {
		s.traded = true
		if c := s.trade(); len(c) > 0 {
			return c
		}
	}
	able := spending(within(s.all, s.limit), s.limit)
	if len(able) == 0 {
		return nil
	}
	winner := smallestWithin(able, 0)
	if s.rounds == spendRounds || s.rounds > 0 && winner.Candidate == s.base.Candidate {
		return nil
	}
	s.rounds++
	s.base, s.steps, s.traded = winner, nil, false
	var asked []Candidate
	for f, field := range s.space.Fields {
		at := slices.Index(field.Choices, winner.Candidate.Width(f))
		for _, i := range []int{at - 1, at + 1} {
			if i < 0 || i == len(field.Choices) {
				continue
			}
			c := winner.Candidate.With(f, field.Choices[i])
			s.steps = append(s.steps, step{field: f, choice: field.Choices[i], candidate: c, bytes: s.space.Size(c) - winner.size()})
			asked = append(asked, c)
		}
	}
	return asked
}

// Finalists implements Strategy: what single steps do are differences, for which the part
// of the split does.
func (s *spend) Finalists(trials []Trial) []Trial {
	switch {
	case !s.over:
		return s.Strategy.Finalists(trials)
	case s.steps == nil || s.traded:
		return trials
	}
	return nil
}

// trade returns candidates within the limit: the first one has bought with what is left, every
// other one has given up one choice more.
func (s *spend) trade() (made []Candidate) {
	score := map[Candidate]float64{}
	for _, t := range s.all {
		score[t.Candidate] = t.screenMerit()
	}
	var up, down []step
	for _, st := range s.steps {
		if st.gain = score[st.candidate] - s.base.screenMerit(); st.bytes > 0 {
			up = append(up, st)
		} else {
			down = append(down, st)
		}
	}
	slices.SortStableFunc(up, func(a, b step) int { return cmp.Compare(b.gain/float64(b.bytes), a.gain/float64(a.bytes)) })
	// What saves nothing and loses nothing comes first.
	loss := func(st step) float64 { return (costFloor - st.gain) / float64(1-st.bytes) }
	slices.SortStableFunc(down, func(a, b step) int { return cmp.Compare(loss(a), loss(b)) })
	given := s.base.Candidate
	for i := range min(trades, len(down)+1) {
		if i > 0 {
			if st := down[i-1]; given.Width(st.field) == s.base.Candidate.Width(st.field) {
				given = given.With(st.field, st.choice)
			}
		}
		if c := s.fill(given, up); c != s.base.Candidate {
			made = add(made, c)
		}
	}
	return made
}

// fill buys one choice more of every field, in their order, and again, as long as something fits; none
// of those that were given up.
func (s *spend) fill(c Candidate, up []step) Candidate {
	for bought := true; bought; {
		bought = false
		for _, st := range up {
			choices := s.space.Fields[st.field].Choices
			at := slices.Index(choices, c.Width(st.field))
			if at == len(choices)-1 || c.Width(st.field) < s.base.Candidate.Width(st.field) {
				continue
			}
			if next := c.With(st.field, choices[at+1]); s.space.Size(next) <= s.limit {
				c, bought = next, true
			}
		}
	}
	return c
}
