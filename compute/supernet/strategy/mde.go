package strategy

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// MDE is the strategy of mixed dimensions.
const MDE = "mde"

var mdeDefinition = Definition{
	Name: MDE, About: "applies the power law of mixed-dimension embeddings",
	begin: once(func(s Space, limit int64, _ []float64) []Candidate { return []Candidate{mde(s, limit)} }),
}

// mde is the mixed dimension rule (Ginart et al. 2019): the width of a field
// falls with a power of its rows, d = d0 * (n / n_min)^-power. The power is the
// smallest that keeps the limit, found by bisection.
func mde(s Space, limit int64) Candidate {
	least, top := math.Inf(1), 0
	for _, f := range s.Fields[:s.Tables()] {
		if f.Kept > 0 {
			least = min(least, float64(f.Kept))
		}
		top = max(top, f.Choices[len(f.Choices)-1])
	}
	at := func(power float64) Candidate {
		widths := make([]float64, len(s.Fields))
		for f, field := range s.Fields[:s.Tables()] {
			widths[f] = float64(top) * kernel.Pow(max(1, float64(field.Kept)/least), -power)
		}
		return s.AtMost(widths)
	}
	lo, hi := 0.0, 64.0
	if c := at(lo); s.Size(c) <= limit {
		return c
	}
	if c := at(hi); s.Size(c) > limit {
		return uniform(s, limit) // fields of equal size cannot be told apart
	}
	for range 50 {
		if mid := (lo + hi) / 2; s.Size(at(mid)) <= limit {
			hi = mid
		} else {
			lo = mid
		}
	}
	return at(hi)
}
