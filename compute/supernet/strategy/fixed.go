package strategy

import (
	"math"
	"slices"
)

// fixed proposes given candidates once.
type fixed struct {
	candidates []Candidate
}

// Ask implements Strategy.
func (s *fixed) Ask() []Candidate { return s.candidates }

// Finalists implements Strategy.
func (s *fixed) Finalists(trials []Trial) []Trial { return trials }

// Tell implements Strategy.
func (s *fixed) Tell([]Trial) { s.candidates = nil }

// once begins a strategy that proposes all it has at once: for the limit and, where a
// tolerance or a front wants smaller ones to choose from, for shares of it.
func once(propose func(s Space, limit int64, shares []float64) []Candidate) func(Config, Space, int64) Strategy {
	return func(cfg Config, space Space, limit int64) Strategy {
		// A supernet whose widths were never drawn tells nothing about how much to cut off: it may
		// have a better score with next to nothing left than with half of it. So what is read off
		// it is as large as the limit, unless smaller ones are asked for.
		shares := greedySizes
		if cfg.Tolerance == 0 && !cfg.Pareto {
			shares = shares[:1]
		}
		return &fixed{candidates: propose(space, limit, shares)}
	}
}

// sizes are the limits that candidates are made for, by their shares of a limit.
func sizes(s Space, limit int64, shares []float64) []int64 {
	most := min(limit, s.Size(s.Largest()))
	var all []int64
	for _, share := range shares {
		all = append(all, int64(float64(most)*share))
	}
	return all
}

// add appends a candidate that is not there yet.
func add(made []Candidate, c Candidate) []Candidate {
	if slices.Contains(made, c) {
		return made
	}
	return append(made, c)
}

// dimensions keeps, of all fields, what is worth most with the gates multiplied in:
// above one threshold, the lowest that keeps the limit (DNIS prunes single weights so,
// here a weight has the threshold of its field and dimension). Dimensions whose gate is
// closed are worth nothing and go whatever the limit.
func dimensions(s Space, limit int64, shares []float64) []Candidate {
	var thresholds []float64
	for _, f := range s.Fields {
		thresholds = append(thresholds, f.Worth...)
	}
	slices.Sort(thresholds)
	at := func(scale float64) Candidate { // the larger, the more is kept
		least := thresholds[int(math.Round((1-scale)*float64(len(thresholds)-1)))]
		widths := make([]float64, len(s.Fields))
		for f, field := range s.Fields {
			for _, v := range field.Worth {
				if v > 0 && v >= least {
					widths[f]++
				}
			}
		}
		return s.AtMost(widths)
	}
	return bisectAll(s, limit, shares, at)
}

// scaled multiplies the widths that were learned by the same factor, the largest that keeps
// the limit, but none above 1.
func scaled(s Space, limit int64, shares []float64, learned func(f Field) float64) []Candidate {
	at := func(scale float64) Candidate {
		widths := make([]float64, len(s.Fields))
		for f, field := range s.Fields {
			widths[f] = math.Round(scale * learned(field))
		}
		return s.AtMost(widths)
	}
	return bisectAll(s, limit, shares, at)
}

// bisectAll returns the different candidates that bisect finds for shares of a limit.
func bisectAll(s Space, limit int64, shares []float64, at func(scale float64) Candidate) (made []Candidate) {
	for _, most := range sizes(s, min(limit, s.Size(at(1))), shares) {
		made = add(made, bisect(s, most, at))
	}
	return made
}

// bisect returns the candidate at the largest scale in [0, 1] that keeps a
// limit; sizes grow with the scale. None keeps it: the smallest candidate.
func bisect(s Space, limit int64, at func(scale float64) Candidate) Candidate {
	lo, hi := 0.0, 1.0
	if c := at(hi); s.Size(c) <= limit {
		return c
	}
	best := s.Smallest()
	for range 50 {
		mid := (lo + hi) / 2
		if c := at(mid); s.Size(c) <= limit {
			best, lo = c, mid
		} else {
			hi = mid
		}
	}
	return best
}
