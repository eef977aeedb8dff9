package strategy

import (
	"cmp"
	"slices"
)

// AutoDim is the strategy of learned probabilities of the widths.
const AutoDim = "autodim"

var autoDimDefinition = Definition{
	Name: AutoDim, About: "learns a probability for each candidate dimension on the validation split (experimental)",
	Learns: HeldGates, GateDefaults: func(g *Gates) { g.LearningRate = cmp.Or(g.LearningRate, 0.02) },
	gates: func(f Field) int { return len(f.Choices) }, begin: once(autodim),
}

// autodim reads the widths off learned probabilities: of every field the most probable
// one, the narrowest of equals. By the probabilities alone a limit could not be kept: they
// mostly speak for one width, and those a little narrower are as improbable as any. (The
// widths are prefixes of one table; the paper has a table, a linear map and a batch norm
// for each.)
func autodim(s Space, limit int64, shares []float64) []Candidate {
	return scaled(s, limit, shares, func(f Field) float64 { return float64(f.Choices[slices.Index(f.Gates, slices.Max(f.Gates))]) })
}
