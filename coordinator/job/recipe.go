package job

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
)

// recipe has the defaults of version 2, in the order in which they are worked out. A rule may read the facts, the settings
// above it and those that have no rule. It cannot see which of them the job has written, so writing one out changes
// nothing. The numbers were chosen with the quality suite in e2e/measure.
var recipe = slices.Concat(versionRules, lengthRules, stoppingRules, networkRules, regularizationRules, growthRules,
	learningRules(rowOptimizer, 0.15, func(t *Train) *optim.Config { return &t.Optimizer }),
	learningRules(denseOptimizer, 0.06, func(t *Train) *optim.Config { return t.DenseOptimizer }),
	lastRules, finalRecipe)

const (
	// leastSteps is how many steps a training needs in all, and epochSteps in each epoch.
	leastSteps, epochSteps = 600, 40
	// largeRecords is above how many records a job is large.
	largeRecords = 20_000_000
	// packedIDs is above how many ids their rows are stored in fewer bits.
	packedIDs = 5_000_000
	// rareRowsMax is how many rows of rare values cost too little to matter.
	rareRowsMax = 100_000
	// idValues is above how many values a field is an id. Counts this small are exact, however the data are read.
	idValues = 50
	// largeSteps is how many full batches an epoch of a large job keeps, and largestBatch the most records that they get.
	largeSteps, largestBatch = 1500, 1 << 18
	// startSteps is how long its learning rates warm up, and how long its batch keeps one size.
	startSteps = 64
)

var versionRules = []defaultRule{
	{rowOptimizer + autoVersion, "2", "A step then costs only the rows that its batch reads.", func(resolver) any { return optim.NewestVersion }},
	{denseOptimizer + autoVersion, "2", "The moments of unused weights must not become subnormal numbers, which are slow.",
		func(resolver) any { return optim.NewestVersion }},
}

var lengthRules = []defaultRule{
	{autoEpochs, "10, or as many as fit into 5 million records, up to 30. But no more than fit into 20 million records, and at least 1. Without validation data, as many as fit into 2 million, from 1 to 5, and more below 800 records. For an event log at most 5, or as many as fit into 400,000 records. 1 in time order. In a warm start 1, or with validation data as many as fit into 400,000 records, up to 4, or 2 with a random holdout.",
		"A model gains most while its learning rate falls, so a short schedule beats the first epochs of a long one.", func(r resolver) any {
			fitting := func(records, most int64) int {
				return max(int(min(records/r.Records, most)), 1, r.Train.Monitor.MinEpochs)
			}
			switch {
			case r.Data.InTime() || r.From != nil && !r.validated():
				return 1
			case r.From != nil && r.Data.Holdout.Random(): // a sample of the same day does not show what more epochs forget
				return fitting(400_000, 2)
			case r.From != nil:
				return fitting(400_000, 4)
			case r.Data.Events != nil: // the blend gains little from the later epochs
				return max(fitting(20_000_000, 5), fitting(400_000, 30))
			case r.validated():
				return max(fitting(20_000_000, 10), fitting(5_000_000, 30))
			}
			return max(fitting(2_000_000, 5), fitting(4000, 30))
		}},
	{autoSearchEpochs, "As `epochs`.", "The supernet needs as much training as the final model.",
		func(r resolver) any { return r.Train.Epochs }},
	{autoBatchSize, "A power of two from 32 to 16,384 that gives 40 to 150 steps per epoch. It is halved, down to 256, until there are 600 steps in all. Above 12.5 million records it is at least 1,024 per lane. In a large job it is doubled, up to 262,144, as long as an epoch keeps 1,500 steps. 2,048 for retrieval.",
		"Large batches are cheaper, but a model learns by the step.", func(r resolver) any {
			if r.retrieves() {
				return 2 * retrievalLane
			}
			batch := halved(max(1024, autoBatch(r.Records, leastLanes)), 32, r.Records, epochSteps)
			batch = halved(batch, 256, r.Records*int64(r.Train.Epochs), leastSteps)
			if r.large() {
				batch = halved(largestBatch, batch, r.Records, largeSteps)
			}
			if lanes := r.job.lanesOfData(r.Records); lanes > leastLanes {
				return max(batch, lanes*laneRecords)
			}
			return max(batch, 8*r.Train.Lanes) // which matters only for more lanes than the next rule gives
		}},
	{"train.pipeline_depth", "2 in a large job, 0 for 10 or more validated epochs over 500,000 to 2 million records, and otherwise 1.",
		"Workers go on while a step is committed, and many workers get further in that time. But fresh gradients save epochs.",
		func(r resolver) any {
			if r.costlyEpochs() && r.Records <= 2_000_000 {
				return new(0)
			}
			return only(r.large(), new(2))
		}},
	{"train.transfer", "`bf16-rows` in a large job without `noise_scale`, and otherwise `f32`.", "The network's gradients are most of the traffic of many workers, and those of the rows most of the logs.",
		func(r resolver) any { return only(r.large() && r.Train.NoiseScale == 0, transferRows) }},
	{autoLanes, "4 up to 12.5 million records, and [up to 64 for more](scaling.md#lanes). For retrieval, one for every 1,024 records of a batch.",
		"Each lane can occupy a worker, and costs one gradient of the network.", func(r resolver) any {
			if r.retrieves() { // a lane supplies the negatives
				return min(max(1, r.Train.BatchSize/retrievalLane), mostLanes)
			}
			return min(r.job.lanesWithin(r.Records, r.Train.BatchSize), r.Train.BatchSize)
		}},
	{autoShuffle, "2 for more records than a shuffle window.", "Each worker then reads only its share.",
		func(r resolver) any { return r.Data.shuffleFor(r.Records) }},
}

var stoppingRules = []defaultRule{
	{autoMetric, "`log_loss`. `gauc` with a group and one monitored task, otherwise `auc` with `positive_weight`, a `scoring_value` or resampled training files, and `ndcg` for retrieval.",
		"The loss is less noisy than the AUC, but with a group only the order within it counts.", func(r resolver) any {
			switch {
			case r.Data.Group != "" && (len(r.Data.Tasks) <= 1 || r.Train.Monitor.Task != "") && r.Data.hasMetric(Monitor{Metric: MetricGAUC, Task: r.Train.Monitor.Task}):
				return MetricGAUC
			case len(r.Data.FixedColumns()) > 0 || r.Resampled:
				return MetricAUC
			}
			return only(!r.retrieves() && r.Train.PositiveWeight == 1, MetricLogLoss)
		}},
	{"train.monitor.per_epoch", "One for every 500,000 records, from 1 to 8, and at most 16 in all epochs together. 1 in a warm start.",
		"A long epoch shows its progress, and can return to an earlier model.", func(r resolver) any {
			return only(r.judged() && r.From == nil && !r.job.Async(), min(int(r.Records/500_000), 8, 16/r.Train.Epochs))
		}},
	{autoMinDelta, "0.03 % of the log loss of a constant prediction. 0.00001 with `tasks`.",
		"Smaller gains are not worth another epoch.", func(r resolver) any {
			if r.Positives < 0 || len(r.Data.Tasks) > 0 {
				return 1e-5
			}
			return math.Ceil(300*eval.BaseLogLoss(r.Positives)) / 1e6
		}},
	{autoStopping, "On with validation data. Its `patience` is 3 to 10 validations, enough to span an epoch and 150 steps. Its `min_gain` is 0.02 for 10 or more epochs over at least 500,000 records, if the log loss is monitored.",
		"A few steps without a gain may be chance. Costly epochs must pay, and smaller data give too noisy a curve to tell.", func(r resolver) any {
			e := &EarlyStopping{Patience: max(3, r.Train.Monitor.PerEpoch, int(min(10, 1+149/r.job.StepsPerEpoch(r.Records))))}
			if r.costlyEpochs() && r.Train.Monitor.Metric == MetricLogLoss {
				e.MinGain = 0.02
			}
			return only(r.judged(), e)
		}},
	{autoRestoreBest, "`true` with validation data in `sync` mode, unless there is only one validation. It needs `spec.checkpoint.dir`, which `fathom run` sets.",
		"Early stopping ends after the best model.", func(r resolver) any {
			return r.judged() && !r.job.Async() && r.Train.Epochs*r.Train.Monitor.PerEpoch > 1
		}},
	{autoCalibration, "`platt` with validation data, except in a search, for retrieval and with `positive_weight`.",
		"Regularization distorts the probabilities.", func(r resolver) any {
			return only(r.validated() && r.Search == nil && !r.retrieves() && r.Train.PositiveWeight == 1, CalibrationPlatt)
		}},
}

var networkRules = []defaultRule{
	{autoHidden, "`[128, 64]`", "A small network is fast, and most of what there is to learn is in the embeddings.", func(r resolver) any {
		return only(len(r.Model.Hidden) > 0 && cmp.Or(r.Model.Tower, model.MLP) == model.MLP, []int{128, 64})
	}},
	{"model.dropout", "0.1 for hidden layers, up to a million records, except in a single pass.", "It delays overfitting when records are seen many times.",
		func(r resolver) any {
			return only(len(r.Model.Hidden) > 0 && r.Records <= 1_000_000 && !r.onePass(), 0.1)
		}},
	{autoFixedNorm, "`true` in a warm start that adds no layers.", "One day's records must not replace the statistics of all days.",
		func(r resolver) any { return r.From != nil && !r.From.NewLayers && r.Model.HasStatistics() }},
	{autoFMFields, "The ids, if there are at least two. Otherwise all fields, and also from 500,000 records on if there are 1,000 for each pair of fields.",
		"The hidden layers learn how numbers and flags interact, but hardly how ids do. More pairs need more records.", func(r resolver) any {
			ids := r.ids()
			return only(r.Model.Name == "deepfm" && len(ids) > 1 && !r.learnsAllPairs(), ids)
		}},
}

var regularizationRules = []defaultRule{
	{autoMinCount, "The least count, up to 5, that leaves at most 100,000 rows for values with fewer than 5 occurrences. At least 2 with a training budget. None in a search, for retrieval without a budget, and with hashing or per-field embedding settings.",
		"Most values of a large log are too rare to learn a row of their own.", func(r resolver) any {
			if r.Search != nil || r.Embedding.Method != embedding.Rows || len(r.Embedding.Fields) > 0 {
				return nil
			}
			count := 1
			if r.Budget.TrainingBytes() > 0 {
				count = 2
			}
			if !r.retrieves() && len(r.Data.Fields) <= embedding.TablesMax/2 {
				count = max(count, r.leastCount())
			}
			return only(count > 1, count)
		}},
	{rowOptimizer + autoEveryRow, "`true` for LAMB and Adam, except in a warm start, for retrieval and with settings that exclude it. With `version: 1`, only up to 20 million records.",
		"Weight decay must reach the rows of rare values.", func(r resolver) any {
			t := &r.Train
			excluded := r.job.Async() || t.NoiseScale > 0 || cmp.Or(t.Optimizer.Granularity, optim.Row) != optim.Row
			if t.Optimizer.Version < 2 { // it replays every missed step, which is slow and must not be rounded
				excluded = excluded || r.Records > largeRecords || t.roundsState()
			}
			return r.tunes(&t.Optimizer) && r.From == nil && !excluded
		}},
	{autoState, "`int8` above 5 million ids, for LAMB and Adam, except in a search and with hashing. A warm start also gets it if the earlier model has it, or has so many rows.",
		"A row then takes half the memory, and the quality suite shows no loss.", func(r resolver) any { return only(r.manyIDs(), embedding.Int8) }},
	{rowOptimizer + ".coupled", "`true` for LAMB.", "As an L2 penalty, weight decay shrinks rare values more than frequent ones.",
		func(r resolver) any { return r.Train.Optimizer.Name == optim.LAMB }},
	{rowOptimizer + autoDecay, "With `every_row`, 100 / R if there is an id, and otherwise 30 / R. It is 2,000 / R with batch normalization, and 5 / R without hidden layers.",
		"Hidden layers would memorize rare values.", func(r resolver) any {
			switch {
			case r.Model.Normalizes():
				return r.decay(2000)
			case !r.Model.Deep():
				return r.decay(linearPrior)
			case len(r.ids()) > 0:
				return r.decay(100)
			}
			return r.decay(30)
		}},
	{autoLinearDecay, "With `every_row` and hidden layers, 10 / R.", "No layer can amplify the first-order weights.",
		func(r resolver) any { return only(r.Model.Deep(), r.decay(10)) }},
	{autoFMScale, "For P pairs of fields, 18 / √P with `every_row` and 4 / √P without. 1 / P if these are all fields, unless there are two ids and the records for all pairs.",
		"The sum must not grow with the number of fields, and must make up for the weight decay.", func(r resolver) any {
			n := len(r.Model.FMFields)
			if n == 0 && r.learnsAllPairs() {
				n = len(r.Data.Fields)
			}
			switch {
			case r.Model.Name != "deepfm":
				return nil
			case n == 0:
				return round(1 / pairs(len(r.Data.Fields)))
			case r.Train.Optimizer.EveryRow:
				return round(18 / math.Sqrt(pairs(n)))
			default:
				return round(4 / math.Sqrt(pairs(n)))
			}
		}},
	{autoAverage, "`true` with `every_row`, except in a single pass, in a large job, in a search, in time order, and with `freeze` or `batch_doublings`.",
		"The average removes the noise of a high learning rate. In a single pass, the model still improves too fast for that.",
		func(r resolver) any {
			return r.Train.Optimizer.EveryRow && r.From == nil && r.job.cannotAverage() == "" && r.Train.BatchDoublings == 0 && !r.onePass() && !r.large()
		}},
	{autoPeriod, "The steps of an epoch, with `average_weights`.", "The average is the model at each validation.",
		func(r resolver) any { return only(r.job.averages(), r.job.StepsPerEpoch(r.Records)) }},
	{autoPlateau, "On for several validated epochs without `average_weights`, except in a warm start. Its `patience` spans an epoch.",
		"Without an average, a lower learning rate removes the noise.", func(r resolver) any {
			return only(r.judged() && r.From == nil && r.Train.Epochs > 1 && !r.job.averages(), &Plateau{Patience: r.Train.Monitor.PerEpoch})
		}},
}

var growthRules = []defaultRule{
	{autoDoublings, "In a large job without `average_weights`, up to 4, so that a lane starts with at least 256 records.",
		"An untrained model gains more from many steps than from exact gradients.", func(r resolver) any {
			doublings := 4
			for doublings > 0 && r.Train.BatchSize>>doublings < r.Train.Lanes*laneRecordsMin {
				doublings--
			}
			return only(r.large() && !r.job.averages(), doublings)
		}},
	{autoDoublingSteps, "64 with `batch_doublings`, or fewer so that the batch grows for at most a third of an epoch, or of an average file in time order.",
		"Most records are then trained in full batches.", func(r resolver) any {
			third := r.job.StepsPerEpoch(r.Records/int64(max(1, r.Parts))) / 3
			return only(r.Train.BatchDoublings > 0, max(1, min(startSteps, third)))
		}},
}

// learningRules are those of one of the two optimizers.
func learningRules(path string, rate float64, of func(*Train) *optim.Config) []defaultRule {
	lamb := func(value float32) func(resolver) any {
		return func(r resolver) any { return only(of(&r.Train).Name == optim.LAMB, value) }
	}
	// With enough steps, the embeddings gain from the caution of the usual beta2 and epsilon.
	hurries, fewSteps, warmEpsilon, warmWhy, warmShare := resolver.large, "", "", "", 0.2
	if path == rowOptimizer {
		hurries = func(r resolver) bool { return r.large() && r.job.Steps(r.Records) < largeSteps }
		fewSteps, warmShare = " of under 1,500 steps", 0.4
		warmEpsilon, warmWhy = " In a warm start, the gradient of one record, times an eighth of the number of fields but at least 0.5.", " In a warm start, it keeps single records from moving their rows far."
	}
	return []defaultRule{
		{path + ".trust_floor", "1 for LAMB.", "Weights near zero must be able to move.", lamb(1)},
		{path + ".trust_max", "0.1 for LAMB.", "Large weights must not take large steps.", lamb(0.1)},
		{path + autoRate, number(rate) + " for LAMB, and a tenth of that for Adam. It is multiplied by √(`batch_size` / 512) for smaller batches, and by " + number(warmShare) + " in a warm start. Otherwise it is multiplied by 0.4 without `average_weights`, in place of which a single pass has 0.6, and a large job has √(1,200 / steps), from 0.4 to 1.6. 0.005 for Adam in retrieval.",
			"A rate can be as high as large batches and averaging keep the noise low.", func(r resolver) any {
				o, rate := of(&r.Train), rate*math.Sqrt(min(1, float64(r.baseBatch())/512))
				if !r.tunes(o) {
					return only(o.Name == optim.Adam, 0.005)
				}
				if r.adapts() {
					rate *= warmShare
				} else if r.From != nil && !r.From.NewLayers {
					rate *= 0.2
				} else if r.large() && !r.job.averages() { // fewer steps must go as far
					rate *= min(max(0.4, math.Sqrt(1200/float64(r.job.Steps(r.Records)))), 1.6)
				} else if r.onePass() && !r.job.averages() {
					rate *= 0.6
				} else if !r.job.averages() {
					rate *= 0.4
				}
				if o.Name == optim.Adam {
					rate /= 10
				}
				return round(rate)
			}},
		{path + ".warmup_steps", "64 in a large job, but at most a quarter of the steps.", "A high learning rate is safe only once the moments are estimated.",
			func(r resolver) any { return only(r.large(), min(startSteps, r.job.Steps(r.Records)/4)) }},
		{path + ".beta2", "0.9 in a large job" + fewSteps + ", and otherwise 0.999.", "A long memory steadies small batches, but slows down a growing one, whose gradients shrink.",
			func(r resolver) any { return only(hurries(r), 0.9) }},
		{path + ".epsilon", "1e-8 in a large job" + fewSteps + ", and otherwise as in version 1." + warmEpsilon, "It must stay below the gradient of a value that occurs once in a batch." + warmWhy,
			func(r resolver) any {
				if path == rowOptimizer && r.adapts() {
					return r.job.warmEpsilon(r.Positives)
				}
				return only(hurries(r), 1e-8)
			}},
		{path + autoLookAhead, "`pipeline_depth` + 1 for LAMB and Adam, at most 4.", "Stale gradients and momentum together make the weights oscillate.",
			func(r resolver) any { return only(r.tunes(of(&r.Train)), r.job.lookAhead()) }},
		{path + ".schedule", "`linear` for LAMB and Adam, except over several files in time order.", "The last steps must be small, but the newest file must still count.",
			func(r resolver) any { return only(r.tunes(of(&r.Train)) && r.Parts <= 1, optim.Linear) }},
		{path + autoSteps, "All steps after the warm-up.", "The schedule ends with the training.", func(r resolver) any {
			o, steps := of(&r.Train), r.job.Steps(r.Records)*int64(r.Train.BatchSize)/int64(r.baseBatch())
			return only(o.Schedule == optim.Linear || o.Schedule == optim.Cosine, min(max(1, steps+1-o.WarmupSteps), optim.StepsMax))
		}},
	}
}

var lastRules = []defaultRule{
	{autoLinearRate, "3 in a warm start, divided by √(`batch_size` / 512) for smaller batches.", "A new id must get its own level within one file, while its embedding would overfit at that pace.",
		func(r resolver) any {
			return only(r.adapts(), round(warmLinearRate/math.Sqrt(min(1, float64(r.baseBatch())/512))))
		}},
	{rowOptimizer + autoBeta1, "0.1 in a warm start with LAMB or Adam.", "A row's momentum moves only when its value occurs, which may be days later.",
		func(r resolver) any { return only(r.From != nil && r.tunes(&r.Train.Optimizer), autoWarmBeta1) }},
	{autoFrequent, "4 divided by the number of fields, for LAMB and Adam.", "The rows that most records read would all correct the same error, and overshoot together.",
		func(r resolver) any { return only(r.tunes(&r.Train.Optimizer), r.job.frequentShare()) }},
	{autoBiasRate, "In a warm start, high enough to [follow the click rate](calibration.md#when-the-click-rate-drifts).",
		"The rate of positives changes from day to day.", func(r resolver) any {
			if r.From == nil || r.Positives < 0 || len(r.Data.Tasks) > 0 || r.job.Async() || r.Data.absoluteWeights() {
				return nil
			}
			return r.job.biasRate(r.Records, r.job.odds(r.Records, r.Positives), 1, biasGains)
		}},
	{autoBiasInit, "The log-odds of the positives.", "An untrained model then predicts the base rate.", func(r resolver) any {
		if r.Positives < 0 || len(r.Data.Tasks) > 0 {
			return nil
		}
		return logOf(r.job.odds(r.Records, r.Positives))
	}},
}

// ids lists the categorical columns with many values. Before they are counted, these are all.
func (r resolver) ids() (names []string) {
	for _, f := range r.Data.Fields {
		n, counted := r.Values[f.Name]
		if f.Type != "numeric" && !f.Crossed() && f.Statistic+f.Part+f.Sequence == "" && (n > idValues || !counted) {
			names = append(names, f.Name)
		}
	}
	return names
}

// manyIDs reports whether the rows are worth storing in 8 bits, and can be.
func (r resolver) manyIDs() bool {
	var ids int64
	for _, n := range r.Values {
		ids += n
	}
	o := &r.Train.Optimizer
	return ids > packedIDs && r.tunes(o) && o.Version >= 2 && r.Search == nil && r.Embedding.Method == embedding.Rows
}

func pairs(fields int) float64 { return float64(max(1, fields*(fields-1)/2)) }

// learnsAllPairs reports whether there are enough records to factorize the interactions of all fields, and not only of the ids.
func (r resolver) learnsAllPairs() bool {
	return len(r.ids()) > 1 && r.Records >= 500_000 && float64(r.Records) >= 1000*pairs(len(r.Data.Fields))
}

// costlyEpochs reports whether a training from scratch has many long epochs, of which the validation may save some.
func (r resolver) costlyEpochs() bool {
	return r.Records >= 500_000 && r.Train.Epochs >= 10 && r.judged() && r.From == nil && r.Search == nil && !r.retrieves() && !r.job.Async()
}

// onePass reports whether a training from scratch sees each record once, and so cannot memorize it.
// Searches, time order and mode async have needs of their own.
func (r resolver) onePass() bool {
	return r.Train.Epochs == 1 && r.From == nil && r.Search == nil && !r.Data.InTime() && !r.job.Async()
}

// leastCount returns the lowest min_count that leaves at most rareRowsMax rows of rare values. Before the values are counted,
// it guesses from the records.
func (r resolver) leastCount() int {
	var values [RareCounts]int64 // by their occurrences
	counted := false
	for _, f := range r.Data.Fields {
		counted = counted || len(r.Rare[f.Name]) > 0
		if f.Statistic != "" || f.Share != "" || f.Unused { // these have no rows of their own
			continue
		}
		for i, n := range r.Rare[f.Name][:min(len(r.Rare[f.Name]), RareCounts)] {
			values[i] += n
		}
	}
	if !counted && r.Records > 1_000_000 {
		return RareCounts + 1
	}
	var rows int64
	for count := RareCounts; count > 0; count-- {
		if rows += values[count-1]; rows > rareRowsMax {
			return count + 1
		}
	}
	return 1
}

func (r resolver) retrieves() bool { return r.Data.Retrieval() != nil }

// large reports whether the job gets the settings for large batches on many workers. They were measured for the recipe's
// optimizers, in a training from scratch whose learning rates fall to 0.
func (r resolver) large() bool {
	t := &r.Train
	special := r.From != nil || r.Search != nil || r.Data.InTime() || r.retrieves() || r.job.Async() || t.ScaleRule != ScaleNone
	return r.Records > largeRecords && r.tunes(&t.Optimizer) && r.tunes(t.DenseOptimizer) && !special
}

// adapts reports whether the job is a warm start whose rows have the settings for learning new ids from few records.
func (r resolver) adapts() bool {
	return r.From != nil && !r.From.NewLayers && r.tunes(&r.Train.Optimizer) && !r.retrieves() && !r.job.Async() && r.Train.ScaleRule == ScaleNone
}

// warmLinearRate is how much faster first-order weights learn in a warm start.
const warmLinearRate = 3

// warmEpsilon is the epsilon of the rows in a warm start. positives is the share of those among its records, or negative.
func (j *Job) warmEpsilon(positives float64) float32 {
	gradient := 0.5 // about the size of one record's
	if positives > 0 && positives < 1 && len(j.Spec.Data.Tasks) == 0 {
		gradient = math.Sqrt(positives * (1 - positives))
	}
	fields := max(4, len(j.Spec.Data.ResolvedFields()))
	return round(float64(fields) / 8 * gradient / float64(j.Spec.Train.BatchSize))
}

// validated reports whether there are validation records that no earlier model has trained on.
func (r resolver) validated() bool {
	return r.Data.validates() && !slices.Contains(r.Data.Seen, "valid")
}

// judged reports whether validations can decide about the training.
func (r resolver) judged() bool { return r.validated() && !r.Data.InTime() }

// tunes reports whether the recipe has settings for an optimizer. Others keep those of their papers.
func (r resolver) tunes(o *optim.Config) bool {
	return o.Name == optim.LAMB || o.Name == optim.Adam && !r.retrieves()
}

// decay is the weight decay with which the belief that a weight is zero counts as much as so many records.
func (r resolver) decay(prior float64) any {
	o := &r.Train.Optimizer
	return only(o.EveryRow && r.tunes(o), round(min(1, prior/float64(max(r.Records, r.Merged)))))
}

// baseBatch is the batch size that the optimizers' settings are for: a scale rule converts them to the job's.
func (r resolver) baseBatch() int { return cmp.Or(r.Train.BaseBatchSize, r.Train.BatchSize) }

// halved halves a batch, but not below least, until the records take so many steps.
func halved(batch, least int, records, steps int64) int {
	for batch > least && records < steps*int64(batch) {
		batch /= 2
	}
	return batch
}

func (j *Job) lookAhead() float32 { return float32(min(1+j.Depth(), 4)) }

func (j *Job) frequentShare() float32 { return round(4 / float64(max(4, len(j.Spec.Data.Fields)))) }
