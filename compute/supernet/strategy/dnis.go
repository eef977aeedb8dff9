package strategy

import "cmp"

// DNIS is the strategy of soft gates.
const DNIS = "dnis"

var dnisDefinition = Definition{
	Name: DNIS, About: "learns a soft dimension per field on the validation split (experimental)",
	Learns: HeldGates, GateDefaults: func(g *Gates) {
		g.Kind = cmp.Or(g.Kind, GatePrefix)
		if g.Kind == GatePrefix {
			g.Penalty = cmp.Or(g.Penalty, 0.1)
		} else {
			g.LearningRate = cmp.Or(g.LearningRate, 0.01)
		}
	},
	gates: func(Field) int { return 1 }, begin: once(dnis),
}

// dnis reads what is kept off soft gates: widths off those of prefixes, or single
// dimensions off those of dimensions, which ihas has, too: there a gate is the share of
// the samples that have the dimension open.
func dnis(s Space, limit int64, shares []float64) []Candidate {
	if s.Fields[0].Worth != nil {
		return dimensions(s, limit, shares)
	}
	// The structured form of DNIS (Cheng et al. 2020), without gates for blocks of values.
	return scaled(s, limit, shares, func(f Field) float64 { return float64(f.Gates[0]) })
}
