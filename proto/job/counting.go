package job

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/optim"
)

// A first training on a log with ids needs far fewer epochs with version 3 of LAMB, centered gradients and scales for the fields.
// "Few epochs" in e2e/measure/README.md has the measurements for this file.

const (
	// countingRecords is from how many records on a job gets the profile, and countingEpochs is the most epochs that it trains.
	countingRecords, countingEpochs = 100_000, 4
	// countingBudget is how many records of ten fields a training sees in all its epochs.
	countingBudget = 4_000_000
	// rareRowCount is up to how many occurrences a row is rare.
	rareRowCount = 16
	// longTailShare is from which share of values that occur only once a log has a long tail.
	longTailShare = 0.1
)

var countingProfile = profile{
	kind: kindCounting,
	name: "Log with ids",
	when: "The job has `train.optimizer.version: 3`. It gets that if it trains `deepfm` from scratch on a binary label, " +
		"with two ids, 100,000 to 20 million records, validation records that are not held out by time, and no more epochs than M below. " +
		"If a record reads 0.2 *rare rows*, which have up to 16 occurrences, the base must not give it more than 3 epochs. " +
		"It must leave the embeddings' optimizer to the rules, and have no statistics, histories, lists without embeddings, pretrained vectors or training budget.",
	why: "These settings learn in [few epochs](optimizers.md#few-epochs) what the others need several for. E is the number of epochs, up to 4.",
	off: []string{autoAverage, autoPlateau, autoDropout, autoState,
		rowOptimizer + autoEveryRow, rowOptimizer + autoLookAhead, rowOptimizer + ".coupled", rowOptimizer + ".trust_floor"},
	rules: []override{
		{rowOptimizer + autoVersion, always("3"), func(resolver) any { return optim.CountingVersion }},
		{autoEpochs, cases{
			{"A record reads 0.2 rare rows.", "1"},
			{"A tenth of the ids in the records occur only once.", "2 million / (R × C), from 1 to M. M is 3 if a record reads 0.05 rare rows, and otherwise 4."},
			{otherwise, "4 million / (R × C), up to M, and at least 2 for up to 10 million records"},
		}, func(r resolver) any {
			budget, most := int64(countingBudget/r.recordCost()), int64(r.epochsBeforeMemorizing())
			if r.hasLongTail() { // a second epoch helps only where rows are frequent
				return r.epochsIn(budget/2, most)
			}
			return max(r.epochsIn(budget, most), r.epochsIn(largeRecords, min(most, 2)))
		}},
		{autoBatchSize, always("A power of two from 512 to 8,192 that leaves 200 steps per epoch"),
			func(r resolver) any { return r.fillingLanes(halved(8192, 512, r.Records, 200)) }},
		{autoDepth, always("0"), func(resolver) any { return new(0) }},
		{autoPerEpoch, always("1"), func(resolver) any { return 1 }},
		{autoEmbeddingDim, cases{{fewFields, "16"}, {otherwise, "As in the base"}}, func(r resolver) any {
			if r.hasFewFields() {
				return 16
			}
			return r.Model.EmbeddingDim
		}},
		{autoHidden, cases{{fewFields, "`[64, 32]`"}, {otherwise, "As in the base"}}, func(r resolver) any {
			if r.hasFewFields() && r.baseHidden() != nil {
				return []int{64, 32}
			}
			return r.baseHidden()
		}},
		{autoFieldScales, cases{{"Each row belongs to one field.", "`true`"}}, func(r resolver) any { return r.mayScale() }},
		{autoCenter, always("`true`"), func(resolver) any { return true }},
		{autoFMFields, cases{{"There are at most 12 fields.", "All fields"}, {otherwise, "As in the base"}}, func(r resolver) any {
			return only(r.Model.Name == "deepfm" && len(r.Data.Fields) > 12 && len(r.ids()) > 1 && !r.learnsAllPairs(), r.ids())
		}},
		{autoFMScale, always("10 × √(E / P)"), func(r resolver) any {
			fields := cmp.Or(len(r.Model.FMFields), len(r.Data.Fields))
			return only(r.Model.Name == "deepfm", round(10*math.Sqrt(r.memorizing()/pairs(fields))))
		}},
		{rowOptimizer + autoDecay, always("25 × E / R"), func(r resolver) any { return r.prior(25 * r.memorizing()) }},
		{autoLinearDecay, always("`linear_prior` / R, or 5 / R"), func(r resolver) any {
			return r.prior(cmp.Or(float64(r.Train.LinearPrior), linearPrior))
		}},
		{rowOptimizer + ".trust_max", always("1"), func(resolver) any { return 1 }},
		{rowOptimizer + autoRate, always("0.49 / √steps"), func(r resolver) any {
			return round(0.49 / math.Sqrt(float64(r.job.Steps(r.Records))))
		}},
		{rowOptimizer + autoEpsilon, always("0.2 / `batch_size`"), func(r resolver) any { return round(0.2 / float64(r.baseBatch())) }},
		{autoLinearRate, always("0.55"), func(resolver) any { return 0.55 }},
		{autoFrequent, always("10 divided by the number of fields, but at most 1"), func(r resolver) any {
			return round(10 / float64(max(10, len(r.Data.Fields))))
		}},
		{denseOptimizer + autoRate, always("0.08 for LAMB"), func(r resolver) any { return denseLearning.rate(r, 4.0/3/r.smallBatchFactor()) }},
	},
}

// countsRows is the condition of the profile.
func (r resolver) countsRows() bool {
	if !slices.Contains(r.Auto, rowOptimizer+autoVersion) {
		return r.Train.Optimizer.Counts()
	}
	const otherKinds = kindTimeOrder | kindAsync | kindSearch | kindWarm | kindEvents | kindRetrieval | kindUnvalidated
	m, d := &r.Model, &r.Data
	plainModel := m.Name == "deepfm" && m.History == "" && !m.Normalizes() && len(d.Tasks) == 0 && r.job.readsWholeRows() && r.mayScale() && !r.hasFirstOrderLists()
	log := r.Records >= countingRecords && r.Records <= largeRecords && len(r.ids()) > 1 && !d.timed()
	// With target encodings, the second epoch memorizes rare ids.
	plainModel = plainModel && !slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Statistic != "" })
	most := r.epochsBeforeMemorizing()
	short := slices.Contains(r.Auto, autoEpochs) || r.Train.Epochs <= most
	if most == 1 { // a single epoch is as good as three of the base, but not as more
		short = short && r.recordsToTrain() < 4*r.Records
	}
	return !r.is(otherKinds) && plainModel && log && short && r.Budget.TrainingBytes() == 0 && r.leavesRowsToRules()
}

// leavesRowsToRules reports whether the job writes no setting that is meant for version 2 of LAMB.
func (r resolver) leavesRowsToRules() bool {
	t := &r.Train
	counting := optim.Config{Name: t.Optimizer.Name, Version: optim.CountingVersion, RowWise: t.Optimizer.RowWise, Granularity: t.Optimizer.Granularity,
		Convention: t.Optimizer.Convention, SumGradients: t.Optimizer.SumGradients, TrustMin: t.Optimizer.TrustMin}
	if counting.WithDefaults().Validate() != nil || t.ScaleRule != ScaleNone || t.BatchDoublings > 0 && !slices.Contains(r.Auto, autoDoublings) {
		return false
	}
	for _, rule := range recipe {
		path := rule.path
		ofRows := strings.HasPrefix(path, rowOptimizer+".") || slices.Contains([]string{autoAverage, autoState, autoFieldScales, autoCenter}, path)
		if ofRows && !slices.Contains(r.Auto, path) {
			return false
		}
	}
	return true
}

const fewFields = "The data are files with at most 12 fields and a million records."

// hasFewFields reports whether the pairs of a few fields say most, so that wider embeddings gain more than a wider network.
// It is false until the values are counted, because the rule of embedding_dim cannot undo a placeholder.
func (r resolver) hasFewFields() bool {
	return len(r.Rare) > 0 && len(r.Data.Fields) <= 12 && r.Records <= 1_000_000
}

// memorizing returns the number of epochs, up to countingEpochs. A single one cannot memorize a record, and needs less weight decay.
func (r resolver) memorizing() float64 { return float64(min(r.Train.Epochs, countingEpochs)) }

// mayScale reports whether the job can have field_scales. The default of embedding.tables follows them.
func (r resolver) mayScale() bool {
	return r.job.cannotScale() == "" && (r.openTables || r.Embedding.Tables == embedding.PerField)
}

// epochsBeforeMemorizing returns the most epochs that a job can train without overfitting its rare rows.
func (r resolver) epochsBeforeMemorizing() int {
	switch {
	case r.rareRows >= 0.2:
		return 1
	case r.rareRows >= 0.05:
		return 3
	}
	return countingEpochs
}

// rareRowsRead estimates how many rows with up to rareRowCount occurrences a record reads.
func (r resolver) rareRowsRead() float64 {
	minCount := r.Embedding.MinCount
	if slices.Contains(r.Auto, autoMinCount) {
		minCount = int64(r.leastCount())
	}
	var occurrences int64
	for _, f := range r.Data.Fields {
		var values tally
		copy(values[:], r.Rare[f.Name])
		for count := max(1, cmp.Or(f.MinCount, minCount)); count <= rareRowCount && !f.Unused; count++ {
			occurrences += count * (values.below(count+1) - values.below(count))
		}
	}
	return float64(occurrences) / float64(r.Records)
}

// hasLongTail reports whether many of the ids in the records occur only once.
func (r resolver) hasLongTail() bool {
	ids := r.ids()
	var single int64
	for _, name := range ids {
		if rare := r.Rare[name]; len(rare) > 0 {
			single += rare[0]
		}
	}
	return single > 0 && float64(single) >= longTailShare*float64(r.Records)*float64(len(ids))
}

// readsWholeRows reports whether each value has one row of the full width, which the model sees as it is stored.
func (j *Job) readsWholeRows() bool {
	e := &j.Spec.Embedding
	stored := cmp.Or(e.Precision, embedding.F32) == embedding.F32 && e.Head == nil && e.Selector == nil
	return stored && e.Method == embedding.Rows && e.Width == 0 && len(e.Fields) == 0 && j.Spec.Search == nil && j.Spec.Data.Retrieval() == nil
}
