package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/optim"
)

var linearListsProfile = profile{
	kind: kindLinearLists,
	name: "Linear model of lists",
	when: "The model is `lr`, and a field has a `value_weight`.",
	why:  "Its penalties fit the data, so it has only to converge. Its bias must keep up with the frequent words.",
	rules: []override{
		{autoEpochs, always("As in the base, but at most 5"), func(r resolver) any { return r.epochsIn(r.recordsToTrain(), 5) }},
		{autoDepth, always("0"), func(resolver) any { return new(0) }},
		{autoLinearRate, always("5"), func(resolver) any { return 5 }},
		{denseOptimizer + autoRate, cases{{"The optimizer is LAMB.", "1"}, {otherwise, "The full rate"}}, func(r resolver) any {
			if r.Train.DenseOptimizer.Name == optim.LAMB {
				return 1
			}
			return denseLearning.rate(r, 1)
		}},
	},
}

var firstOrderListsProfile = profile{
	kind: kindFirstOrderLists,
	name: "Lists without embeddings",
	when: "A field has a `value_weight`, and either `method: none` or the model `lr`.",
	why:  "Its first-order weights must be learned before the rest overfits, and the most frequent words can matter as much as any others.",
	off:  []string{autoFrequent},
	rules: []override{
		{autoLinearRate, always("3"), func(resolver) any { return 3 }},
	},
}

// hasFirstOrderLists reports whether a field has a value_weight and no embedding.
func (r resolver) hasFirstOrderLists() bool {
	return slices.ContainsFunc(r.Data.Fields, func(f Field) bool {
		return f.ValueWeight != 0 && (r.Model.Name == "lr" || r.job.methodOf(f.Name) == embedding.None)
	})
}
