package strategy

import "slices"

// Uniform is the strategy of gives all fields the same dimension.
const Uniform = "uniform"

var uniformDefinition = Definition{
	Name: Uniform, About: "gives all fields the same dimension",
	Precisions: true, complete: true,
	begin: once(func(s Space, limit int64, _ []float64) []Candidate { return uniforms(s, limit) }),
}

// uniforms are those of uniform, one for every precision that can be chosen for all fields.
func uniforms(s Space, limit int64) (made []Candidate) {
	if !s.choosesPrecisions() {
		return []Candidate{uniform(s, limit)}
	}
	n := s.Tables()
	for i := range s.Fields[len(s.Fields)-1].Precisions {
		one := s
		one.Fields = slices.Clone(s.Fields)
		for f := len(one.Fields) - n; f < len(one.Fields); f++ {
			one.Fields[f].Choices = []int{i + 1}
		}
		if c := uniform(one, limit); s.Size(c) <= limit {
			made = add(made, c)
		}
	}
	return made
}

// uniform gives all fields the same width, the largest within the limit.
func uniform(s Space, limit int64) Candidate {
	best := s.Smallest()
	widths := make([]float64, len(s.Fields))
	largest := 0
	for _, f := range s.Fields[:s.Tables()] {
		largest = max(largest, f.Choices[len(f.Choices)-1])
	}
	for w := 1; w <= largest; w++ {
		for f := range widths {
			widths[f] = float64(w)
		}
		if c := s.AtMost(widths); s.Size(c) <= limit {
			best = c
		}
	}
	return best
}
