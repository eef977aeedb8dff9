package strategy

import (
	"cmp"
	"slices"
)

// ARD is the strategy of automatic relevance determination.
const ARD = "ard"

var ardDefinition = Definition{
	Name: ARD, About: "keeps the dimensions with the highest variance in the supernet",
	variance: true, begin: once(ard),
}

// ard keeps the dimensions of the rows that vary most, per weight they cost, as
// automatic relevance determination does with the axes of a latent space (Saha et
// al. 2025; without the sensitivities, which are taken to be equal). Where widths are
// prefixes, a dimension with a relevant one behind it stays, too. Those of which nothing
// is left, behind soft thresholds, go whatever the limit.
func ard(s Space, limit int64, shares []float64) []Candidate {
	type step struct {
		field, width int
		worth        float64
	}
	var steps []step
	for f, field := range s.Fields[:s.Tables()] {
		below, order := field.Choices[0], field.ranked()
		for _, w := range field.Choices[1:] {
			gain := 0.0
			for _, d := range order[below:w] {
				gain += field.Variance[d]
			}
			steps = append(steps, step{f, w, gain / float64(max(1, field.Kept*int64(w-below)))})
			below = w
		}
		// What is behind carries what is in front of it.
		for i := len(steps) - 2; i >= 0 && steps[i].field == f; i-- {
			steps[i].worth = max(steps[i].worth, steps[i+1].worth)
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(b.worth, a.worth) })
	var made []Candidate
	for _, most := range sizes(s, limit, shares) {
		c := s.AtMost(make([]float64, s.Tables())) // the least widths, all rows
		for _, st := range steps {
			if next := c.With(st.field, max(st.width, c.Width(st.field))); st.worth > 0 && s.Size(next) <= most {
				c = next
			}
		}
		made = add(made, c)
	}
	return made
}
