package strategy

import "cmp"

// IHAS is the strategy of gates of single samples.
const IHAS = "ihas"

// Its candidates are those of dnis by dimension: a gate is the share of the samples that
// have the dimension open. The tables hold, and the budget counts, every dimension that any
// cluster sees; the network that chooses the cluster is not counted. It looks at the values
// alone, so that it is the same in training and scoring. One model is trained for all
// clusters; the paper has one for each.
var ihasDefinition = Definition{
	Name: IHAS, About: "clusters the records and gives each cluster its own dimensions, also in the final model (experimental)",
	Learns: SampleGates, GateDefaults: func(g *Gates) {
		g.LearningRate = cmp.Or(g.LearningRate, 0.001)
		g.Penalty = cmp.Or(g.Penalty, 0.03)
		g.Clusters = cmp.Or(g.Clusters, 4)
		g.Hidden = cmp.Or(g.Hidden, 32)
	},
	gates: func(Field) int { return 1 }, begin: once(dnis),
}
