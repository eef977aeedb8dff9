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

// recipe is the base of the defaults: the rules for a training from scratch with validation data. The profiles in
// profiles.go replace some of its rules for other kinds of job.
//
// The settings are worked out in this order, which is also that of Spec.Auto and thus part of a job's digest. A rule may read the
// facts, the settings above it and those that have no rule. It cannot see which of them the job has written, so writing one out
// changes nothing. The numbers were chosen with the quality suite in e2e/measure. A new threshold needs measurements on both of
// its sides, on data that did not suggest it, and its comment names them.
var recipe = slices.Concat(versionRules, lengthRules, stoppingRules, networkRules, regularizationRules, growthRules,
	rowLearning.rules(), denseLearning.rules(), lastRules, finalRecipe)

const (
	// leastSteps is how many steps a training needs in all, and epochSteps in each epoch.
	leastSteps, epochSteps = 600, 40
	// freshRecords is from how many records on a training has too few epochs to make up for stale gradients. Below it, anime,
	// frappe and ratings gain nothing from a pipeline depth of 0, and a generated log with 39 fields little. Above it, such logs
	// gain much. See "The length of a training and the pipeline depth" in e2e/measure/README.md.
	freshRecords = 500_000
	// attentionEpochs is how many epochs the cost of a history leaves at least. Large sets lose by fewer even without a history.
	attentionEpochs = 7
	// packedRows is above how many rows these are stored in fewer bits.
	packedRows = 1_000_000
	// IDValues is above how many values a field is an id. Counts this small are exact, however the data are read.
	IDValues = 50
	// startSteps is how long learning rates warm up, and how long a growing batch keeps one size.
	startSteps = 64
	// fullRateBatch is the least batch size that gets the full learning rate.
	fullRateBatch = 512
	// pairScale is the factor of a factorization machine with one pair of fields, under weight decay.
	pairScale = 18
	// linearPrior is how many records the belief counts for that a weight of a model without hidden layers is zero.
	linearPrior = 5
)

var versionRules = []defaultRule{
	{rowOptimizer + autoVersion, always("2"), "A step then costs only the rows that its batch reads.", func(resolver) any { return optim.DefaultVersion }},
	{denseOptimizer + autoVersion, always("2"), "The moments of unused weights must not become subnormal numbers, which are slow.",
		func(resolver) any { return optim.DefaultVersion }},
}

var lengthRules = []defaultRule{
	{autoEpochs, cases{
		{"The job has `spec.search`, `mode: async` or a retrieval task.", "As many as fit into 7,200 × √R records, from 1 to 30. That budget is kept between 5 and 20 million records."},
		{otherwise, "The same, but the budget is the largest of 6,000 × √R / C, 5 million / C and 3 × R, up to 20 million. C is the cost of a record: (fields + 25) / 35, for 10 to 40 fields. " +
			"With `history: din`, each field from the 11th to the 20th counts as `history_length` / 5 more, which never takes the epochs below 7."},
	}, "A model gains most while its learning rate falls, so a short schedule beats the first epochs of a long one.",
		func(r resolver) any { return r.epochsIn(min(r.recordsToTrain(), 20_000_000), 30) }},
	{autoSearchEpochs, always("As `train.epochs`"), "The supernet needs as much training as the final model.",
		func(r resolver) any { return r.Train.Epochs }},
	{autoBatchSize, cases{
		{"R is at most 12.5 million.", "A power of two from 32 to 16,384 that gives 40 to 150 steps per epoch. It is halved, down to 256, until there are 600 steps in all."},
		{otherwise, "The same, but at least 1,024 per lane"},
	}, "Large batches are cheaper, but a model learns by the step.", func(r resolver) any { return r.fillingLanes(r.batch()) }},
	{autoDepth, cases{{"R is at least 500,000.", "0"}, {otherwise, "1"}},
		"With a pipeline, workers go on while a step is committed. But few epochs at a high learning rate need fresh gradients.",
		func(r resolver) any { return only(r.Records >= freshRecords, new(0)) }},
	byProfile(autoTransfer, "The network's gradients are most of the traffic of many workers, and those of the rows most of the logs."),
	{autoLanes, cases{{"R is at most 12.5 million.", "4"}, {otherwise, "[Up to 64](scaling.md#lanes)"}},
		"Each lane can occupy a worker, and costs one gradient of the network.",
		func(r resolver) any { return min(r.job.lanesWithin(r.Records, r.Train.BatchSize), r.Train.BatchSize) }},
	{autoShuffle, cases{{"There are more records than a shuffle window holds.", "2"}}, "Each worker then reads only its share.",
		func(r resolver) any { return r.Data.shuffleFor(r.Records) }},
}

var stoppingRules = []defaultRule{
	{autoMetric, cases{
		{"The data have a `group`, and one task is monitored.", "`gauc`"},
		{"A field has a `scoring_value`, or the training files were resampled.", "`auc`"},
		{"The task is retrieval.", "`ndcg`"},
		{"The job sets `positive_weight`, and all its tasks are binary.", "`auc`"},
		{otherwise, "`log_loss`"},
	}, "The loss is less noisy than the AUC, but with a group only the order within it counts.", func(r resolver) any {
		switch {
		case r.Data.Group != "" && (len(r.Data.Tasks) <= 1 || r.Train.Monitor.Task != "") && r.Data.hasMetric(Monitor{Metric: MetricGAUC, Task: r.Train.Monitor.Task}):
			return MetricGAUC
		case len(r.Data.FixedColumns()) > 0 || r.Resampled:
			return MetricAUC
		}
		return only(!r.is(kindRetrieval) && r.Train.PositiveWeight == 1, MetricLogLoss)
	}},
	{autoPerEpoch, always("R / 500,000, from 1 to 8, but at most 16 in all epochs together"),
		"A long epoch shows its progress, and can return to an earlier model.",
		func(r resolver) any { return r.validationsAfter(500_000) }},
	sampleRule,
	{autoMinDelta, cases{{"The job has `tasks`.", "0.00001"}, {otherwise, "0.03 % of the log loss of a constant prediction"}},
		"Smaller gains are not worth another epoch.", func(r resolver) any {
			if r.Positives < 0 || len(r.Data.Tasks) > 0 {
				return 1e-5
			}
			return math.Ceil(300*eval.BaseLogLoss(r.Positives)) / 1e6
		}},
	{autoStopping, always("On, with a `patience` of 3 to 10 validations that spans an epoch and 150 steps"),
		"A few steps without a gain may be chance.", func(r resolver) any {
			return &EarlyStopping{Patience: max(3, r.Train.Monitor.PerEpoch, int(min(10, 1+149/r.job.StepsPerEpoch(r.Records))))}
		}},
	{autoRestoreBest, cases{{"There is more than one validation.", "`true`"}}, "Early stopping ends after the best model.",
		func(r resolver) any { return r.Train.Epochs*r.Train.Monitor.PerEpoch > 1 }},
	{autoCalibration, cases{{"The job does not set `positive_weight`.", "`platt`"}}, "Regularization distorts the probabilities.",
		func(r resolver) any { return only(r.Train.PositiveWeight == 1, CalibrationPlatt) }},
}

var networkRules = []defaultRule{
	// Pretrained vectors or a warm start may have set the dimension already.
	{autoEmbeddingDim, cases{{"The model is `two_tower`.", "64"}, {otherwise, "10"}}, "Most fields need no more.",
		func(r resolver) any { return r.Model.EmbeddingDim }},
	{autoHidden, cases{{"The model has an MLP.", "`[128, 64]`"}}, "A small network is fast, and most of what there is to learn is in the embeddings.", resolver.baseHidden},
	{autoDropout, cases{{"The model has hidden layers, and R is at most a million.", "0.1"}}, "It delays overfitting when records are seen many times.",
		func(r resolver) any { return only(len(r.Model.Hidden) > 0 && r.Records <= 1_000_000, 0.1) }},
	byProfile(autoFieldScales, "A field that says little then shrinks as a whole."),
	byProfile(autoCenter, "All fields correct the same error, so a large batch would overshoot."),
	byProfile(autoFixedNorm, "One day's records must not replace the statistics of all days."),
	{autoFMFields, cases{
		{"There are fewer than two ids.", "All fields"},
		{enoughForAllPairs, "All fields"},
		{otherwise, "The ids"},
	}, "The hidden layers learn how numbers and flags interact, but hardly how ids do. More pairs need more records.", func(r resolver) any {
		ids := r.ids()
		return only(r.Model.Name == "deepfm" && len(ids) > 1 && !r.learnsAllPairs(), ids)
	}},
}

var regularizationRules = []defaultRule{
	minCountRule,
	countFirstRule,
	{rowOptimizer + autoEveryRow, cases{
		{"The job sets `noise_scale`, or a `granularity` other than `row`.", "`false`"},
		{"The optimizer has `version: 1`, and R is above 20 million or the optimizer's state is rounded.", "`false`"},
		{"The optimizer is LAMB or Adam.", "`true`"},
	}, "Weight decay must reach the rows of rare values.", func(r resolver) any {
		t := &r.Train
		excluded := t.NoiseScale > 0 || cmp.Or(t.Optimizer.Granularity, optim.Row) != optim.Row
		if t.Optimizer.Version < 2 { // it replays every missed step, which is slow and must not be rounded
			excluded = excluded || r.Records > largeRecords || t.roundsState()
		}
		return r.tunes(&t.Optimizer) && !excluded
	}},
	{autoState, cases{
		{"The job has `spec.search` or hashing.", "`f32`"},
		{"More than a million ids reach `min_count` by the end of the final stage, and the optimizer is LAMB or Adam.", "`int8`"},
		{"The job is a warm start whose earlier model has `int8`, or has so many rows.", "`int8`"},
	}, "A row then takes half the memory and a little more time, and the quality suite shows no loss.", func(r resolver) any { return only(r.manyRows(), embedding.Int8) }},
	{rowOptimizer + ".coupled", cases{{"The optimizer is LAMB.", "`true`"}}, "As an L2 penalty, weight decay shrinks rare values more than frequent ones.",
		func(r resolver) any { return r.Train.Optimizer.Name == optim.LAMB }},
	{rowOptimizer + autoDecay, cases{
		{"`every_row` is off.", "0"},
		{"The model has batch normalization.", "2,000 / R"},
		{"The model has no hidden layers.", "5 / R"},
		{"There is an id.", "100 / R"},
		{otherwise, "30 / R"},
	}, "Hidden layers would memorize rare values. With the Tweedie or Poisson loss, both decays are multiplied by the square of the labels' deviation over their mean.", func(r resolver) any {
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
	{autoLinearDecay, cases{
		{"`every_row` is on, and the job sets `linear_prior`.", "`linear_prior` / R"},
		{"`every_row` is on, and the model has hidden layers.", "10 / R"},
	}, "No layer can amplify the first-order weights.", func(r resolver) any {
		if prior := r.Train.LinearPrior; prior > 0 {
			return r.decay(float64(prior))
		}
		return only(r.Model.Deep(), r.decay(10))
	}},
	{autoFMScale, cases{
		{"There are fewer than two ids.", "1 / P, for P pairs of fields"},
		{"`every_row` is on.", "18 / √P"},
		{otherwise, "4 / √P"},
	}, "The sum must not grow with the number of fields, and must make up for the weight decay.", func(r resolver) any { return r.fmScale(pairScale) }},
	{autoAverage, cases{{"`every_row` is on, and the job sets neither `freeze` nor `batch_doublings`.", "`true`"}},
		"The average removes the noise of a high learning rate. In a single pass, the model still improves too fast for that.",
		func(r resolver) any {
			return r.Train.Optimizer.EveryRow && r.Train.Freeze == nil && r.Train.BatchDoublings == 0
		}},
	{autoPeriod, cases{{"`average_weights` is on.", "The steps of an epoch"}}, "The average is the model at each validation.",
		func(r resolver) any { return only(r.job.averages(), r.job.StepsPerEpoch(r.Records)) }},
	{autoPlateau, cases{{"There are several epochs, and `average_weights` is off.", "On, with a `patience` of one epoch"}},
		"Without an average, a lower learning rate removes the noise.", func(r resolver) any {
			return only(r.Train.Epochs > 1 && !r.job.averages(), &Plateau{Patience: r.Train.Monitor.PerEpoch})
		}},
	byProfile(autoSettled, "A row that is the mean of thousands of records must not move as far as a new one, but must still follow a drift."),
}

var growthRules = []defaultRule{
	byProfile(autoDoublings, "An untrained model gains more from many steps than from exact gradients."),
	{autoDoublingSteps, cases{{"The job has `batch_doublings`.", "64, but at most a third of the steps of an epoch. In time order, an average file counts as the epoch."}},
		"Most records are then trained in full batches.", func(r resolver) any {
			third := r.job.StepsPerEpoch(r.Records/int64(max(1, r.Parts))) / 3
			return only(r.Train.BatchDoublings > 0, max(1, min(startSteps, third)))
		}},
}

// learning stands for one of the two optimizers.
type learning struct {
	path string
	of   func(*Train) *optim.Config
	// fullRate is the learning rate of LAMB with large batches and averaged weights.
	fullRate float64
}

var (
	rowLearning   = learning{rowOptimizer, func(t *Train) *optim.Config { return &t.Optimizer }, 0.15}
	denseLearning = learning{denseOptimizer, func(t *Train) *optim.Config { return t.DenseOptimizer }, 0.06}
)

// unaveragedShare is the share of the full learning rate that a model gets if its weights are not averaged.
const unaveragedShare = 0.4

// lowRateShare is the share of the full learning rate below which a job's own rate is low. No rule goes below twice this share.
// "Low learning rates" in e2e/measure/README.md has the measurements on both sides.
const lowRateShare = 0.2

const whenRateIsLow = "The job trains from scratch, and gives LAMB under a fifth of the embeddings' full rate."

// rateIsLow reports whether the job has a learning rate as other frameworks use it with LAMB. The bound on the trust ratio and the
// falling schedule tame a high rate, and would starve the model at a low one.
func (r resolver) rateIsLow() bool {
	o := &r.Train.Optimizer
	return r.is(kindOwnRate) && !r.is(kindWarm) && o.Name == optim.LAMB && !o.Counts() && r.Train.ScaleRule == ScaleNone &&
		float64(o.LearningRate) < lowRateShare*rowLearning.fullRate*r.smallBatchFactor()
}

func (l learning) rules() []defaultRule {
	lamb := func(value float32) func(resolver) any {
		return func(r resolver) any { return only(l.of(&r.Train).Name == optim.LAMB, value) }
	}
	epsilonWhy := "It must stay below the gradient of a value that occurs once in a batch."
	if l.path == rowOptimizer {
		epsilonWhy += " In a warm start, it keeps single records from moving their rows far."
	}
	return []defaultRule{
		{l.path + ".trust_floor", cases{{"The optimizer is LAMB.", "1"}}, "Weights near zero must be able to move.", lamb(1)},
		{l.path + ".trust_max", cases{{whenRateIsLow, "1"}, {"The optimizer is LAMB.", "0.1"}}, "Large weights must not take large steps at a high learning rate.",
			func(r resolver) any {
				if r.rateIsLow() {
					return lamb(1)(r)
				}
				return lamb(0.1)(r)
			}},
		{l.path + autoRate, cases{
			{"`average_weights` is on.", "The full rate. That is " + number(l.fullRate) + " for LAMB and a tenth of it for Adam, times √(`batch_size` / 512) for smaller batches."},
			{otherwise, "0.4 of the full rate"},
		}, "A rate can be as high as large batches and averaging keep the noise low.",
			func(r resolver) any { return l.rate(r, r.unlessAveraged(unaveragedShare)) }},
		byProfile(l.path+autoWarmup, "A high learning rate is safe only once the moments are estimated."),
		byProfile(l.path+autoBeta2, "A long memory steadies small batches, but slows down a growing one, whose gradients shrink."),
		byProfile(l.path+autoEpsilon, epsilonWhy),
		{l.path + autoLookAhead, cases{{"The optimizer is LAMB or Adam.", "`pipeline_depth` + 1, but at most 4"}}, "Stale gradients and momentum together make the weights oscillate.",
			func(r resolver) any { return only(r.tunes(l.of(&r.Train)), r.job.lookAhead()) }},
		{l.path + ".schedule", cases{{"There are several files in time order.", "Constant"}, {whenRateIsLow, "Constant"}, {"The optimizer is LAMB or Adam.", "`linear`"}},
			"The last steps must be small, but the newest file must still count.",
			func(r resolver) any {
				return only(r.tunes(l.of(&r.Train)) && r.Parts <= 1 && !r.rateIsLow(), optim.Linear)
			}},
		{l.path + autoSteps, cases{{"The schedule is `linear` or `cosine`.", "All steps after the warm-up"}}, "The schedule ends with the training.", func(r resolver) any {
			o := l.of(&r.Train)
			steps := r.job.Steps(r.Records) * int64(r.Train.BatchSize) / int64(r.baseBatch())
			return only(o.Schedule == optim.Linear || o.Schedule == optim.Cosine, min(max(1, steps+1-o.WarmupSteps), optim.StepsMax))
		}},
	}
}

// rate returns a share of the full learning rate, for the job's optimizer and batch size.
func (l learning) rate(r resolver, share float64) any {
	o := l.of(&r.Train)
	if !r.tunes(o) {
		return only(o.Name == optim.Adam, 0.005)
	}
	rate := l.fullRate * r.smallBatchFactor() * share
	if o.Name == optim.Adam {
		rate /= 10
	}
	return round(rate)
}

var lastRules = []defaultRule{
	byProfile(autoCountOnce, "Most items of a large catalog have too few events to learn a row of their own."),
	byProfile(autoLinearRate, "A new id must get its own linear weight within one file, while its embedding would overfit at that pace."),
	byProfile(rowOptimizer+autoBeta1, "With less momentum, a row responds sooner. In a warm start, its momentum moves only when its value occurs, which may be days later."),
	{autoFrequent, cases{{"The optimizer is LAMB or Adam.", "4 divided by the number of fields, but at most 1"}},
		"The rows that most records read would all correct the same error, and overshoot together.",
		func(r resolver) any { return only(r.tunes(&r.Train.Optimizer), r.job.frequentShare()) }},
	byProfile(autoBiasRate, "The rate of positives changes from day to day."),
	{autoBiasInit, cases{{"The job has no `tasks`.", "The log-odds of the positives"}}, "An untrained model then predicts the base rate.", func(r resolver) any {
		if r.Positives < 0 || len(r.Data.Tasks) > 0 {
			return nil
		}
		return logOf(r.job.odds(r.Records, r.Positives))
	}},
	computeRule,
}

var finalRecipe = []defaultRule{
	{autoFinalEpochs, cases{{"The held-out records are the newest, and the job has at least 5 epochs.", "2"}, {otherwise, "1"}},
		"New ids need several steps, but the stage must stay a small part of the training.",
		func(r resolver) any { return only(r.Data.timed() && r.Train.Epochs >= 5, 2) }},
	{autoFinalRate, cases{{"The held-out records are the newest.", "0.4"}, {"There is an id.", "0.15"}, {otherwise, "0.05"}},
		"The newest records should count more than the others, and a random sample should not. It has news mostly about rare ids.",
		resolver.finalRate},
}

func (r resolver) finalRate() any {
	switch {
	case r.Data.timed():
		return 0.4
	case len(r.ids()) > 0:
		return 0.15
	}
	return 0.05
}

// recordsToTrain returns how many records a training may see in all its epochs together. More data need more steps, but fewer
// passes, and wide records get about as much time as narrow ones. "The length of a training and
// the pipeline depth" in e2e/measure/README.md has the measurements, and says why the default has no min_gain.
func (r resolver) recordsToTrain() int64 {
	if r.is(kindSearch | kindAsync | kindRetrieval) { // these do not average their weights, and were not measured with less
		return max(5_000_000, int64(7200*math.Sqrt(float64(r.Records))))
	}
	fields, cost := r.costlyFields(), r.recordCost()
	budget := max(5_000_000, 6000*math.Sqrt(float64(r.Records)))
	plain := max(int64(budget/cost), 3*r.Records)
	withEvents := int64(budget / (cost + r.eventsAsFields(fields)/35))
	return min(plain, max(withEvents, attentionEpochs*r.Records))
}

// baseHidden returns the layer sizes of an MLP, and nil for a model without one.
func (r resolver) baseHidden() any {
	return only(len(r.Model.Hidden) > 0 && cmp.Or(r.Model.Tower, model.MLP) == model.MLP, []int{128, 64})
}

// costlyFields returns how many fields count for the cost of a record. No large set that was measured has more than 40.
func (r resolver) costlyFields() int { return min(max(len(r.Data.ResolvedFields()), 10), 40) }

// recordCost is 1 for ten fields. The network costs a record as much as 25 fields do.
func (r resolver) recordCost() float64 { return float64(r.costlyFields()+25) / 35 }

// eventsAsFields returns how many fields the attention of DIN counts for in the cost of a record. The attention learns slowly, so
// it must not shorten a training in which it decides. Last.fm and Beauty, with 5 and 6 fields, lose by fewer epochs, and KuaiRand,
// with 19, does not. See "Histories and the length of a training" in e2e/measure/README.md.
func (r resolver) eventsAsFields(fields int) float64 {
	if r.Model.History != "din" {
		return 0
	}
	// An event costs as much as two fields, of which a tenth counts for each field from the eleventh to the twentieth.
	events := cmp.Or(r.Model.HistoryLength, model.DefaultEvents)
	return float64(2*events*min(fields-10, 10)) / 10
}

// epochsIn returns how many epochs fit into so many records, up to most.
func (r resolver) epochsIn(records, most int64) int {
	return max(int(min(records/r.Records, most)), 1, r.Train.Monitor.MinEpochs)
}

// validationsAfter returns how many an epoch has, if so many records are to lie between two.
func (r resolver) validationsAfter(records int64) int {
	return min(int(r.Records/records), 8, 16/max(1, r.Train.Epochs)) // the job may not have been checked yet
}

// batch returns the batch size that leaves enough steps.
func (r resolver) batch() int { return r.batchFor(leastSteps) }

func (r resolver) batchFor(steps int64) int {
	batch := 1024
	for batch < 16384 && r.Records > 150*int64(batch) {
		batch *= 2
	}
	batch = halved(batch, 32, r.Records, epochSteps)
	return halved(batch, 256, r.Records*int64(r.Train.Epochs), steps)
}

// fillingLanes raises a batch size until every lane has enough records.
func (r resolver) fillingLanes(batch int) int {
	if lanes := r.job.lanesOfData(r.Records); lanes > leastLanes {
		return max(batch, lanes*laneRecords)
	}
	return max(batch, 8*r.Train.Lanes) // which matters only for more lanes than their rule gives
}

// smallBatchFactor is what a learning rate is multiplied by for the noise of a small batch.
func (r resolver) smallBatchFactor() float64 {
	return math.Sqrt(min(1, float64(r.baseBatch())/fullRateBatch))
}

// unlessAveraged returns a share of the full learning rate, or all of it if the weights are averaged.
func (r resolver) unlessAveraged(share float64) float64 {
	if r.job.averages() {
		return 1
	}
	return share
}

// ids lists the categorical columns with many values. Before they are counted, these are all.
func (r resolver) ids() (names []string) {
	for _, f := range r.Data.Fields {
		n, counted := r.Values[f.Name]
		if f.Type != "numeric" && !f.Crossed() && f.Statistic+f.Part+f.Sequence == "" && (n > IDValues || !counted) {
			names = append(names, f.Name)
		}
	}
	return names
}

// rowsOf returns how many values of a field have a row when training ends. Those that stay below min_count get none.
func (r resolver) rowsOf(name string) int64 {
	minCount := r.Embedding.MinCount
	if i := slices.IndexFunc(r.Data.Fields, func(f Field) bool { return f.Name == name }); i >= 0 {
		f := &r.Data.Fields[i]
		if f.Statistic != "" || f.Share != "" || f.Unused { // these have no rows of their own
			return 0
		}
		minCount = cmp.Or(f.MinCount, minCount)
	}
	var counted tally
	if copy(counted[:], r.Occurrences[name]) > 0 {
		return counted.all() - counted.below(minCount)
	}
	copy(counted[:], r.Rare[name])
	return r.Values[name] - counted.waiting(r.Values[name], minCount)
}

// rows returns how many rows all fields have when training ends.
func (r resolver) rows() (rows int64) {
	for name := range r.Values {
		rows += r.rowsOf(name)
	}
	return rows
}

// manyRows reports whether the rows are worth storing in 8 bits, and can be.
func (r resolver) manyRows() bool {
	o := &r.Train.Optimizer
	return r.rows() > packedRows && r.tunes(o) && o.Version >= 2 && !r.is(kindSearch) && r.Embedding.Method == embedding.Rows
}

// fmScale returns the factor of the factorization machine. decayed is that of a single pair of fields under weight decay.
func (r resolver) fmScale(decayed float64) any {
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
		return round(decayed / math.Sqrt(pairs(n)))
	default:
		return round(4 / math.Sqrt(pairs(n)))
	}
}

func pairs(fields int) float64 { return float64(max(1, fields*(fields-1)/2)) }

const enoughForAllPairs = "R is at least 500,000, and at least 1,000 for each pair of fields."

// learnsAllPairs reports whether there are enough records to factorize the interactions of all fields, and not only of the ids.
func (r resolver) learnsAllPairs() bool {
	return len(r.ids()) > 1 && r.Records >= 500_000 && float64(r.Records) >= 1000*pairs(len(r.Data.Fields))
}

// tunes reports whether the recipe has settings for an optimizer. Others keep those of their papers.
func (r resolver) tunes(o *optim.Config) bool {
	return o.Name == optim.LAMB || o.Name == optim.Adam && !r.is(kindRetrieval)
}

// decay is prior for an optimizer whose weight decay reaches every row in every step.
func (r resolver) decay(records float64) any {
	o := &r.Train.Optimizer
	return only(o.EveryRow && r.tunes(o), r.prior(records))
}

// prior is the weight decay with which the belief that a weight is zero counts as much as the given number of records.
func (r resolver) prior(records float64) float32 {
	return round(min(1, records*r.dispersion()/float64(max(r.Records, r.Merged))))
}

// dispersion is how much noisier the gradients are than those of a log loss, for which the priors hold. The Tweedie and Poisson
// losses measure labels in units of their mean, so their noise is the squared ratio of the deviation to the mean.
func (r resolver) dispersion() float64 {
	var sum, weights float64
	for _, t := range r.Data.Tasks {
		weight, noise := 1.0, 1.0
		if len(r.Data.Tasks) > 1 {
			weight = float64(cmp.Or(t.Weight, 1))
		}
		if (t.Loss == model.Tweedie || t.Loss == model.Poisson) && t.Mean > 0 {
			ratio := float64(t.Deviation) / float64(t.Mean)
			noise = max(1, weight*ratio*ratio)
		}
		sum += float64(weight * noise)
		weights += weight
	}
	if weights == 0 {
		return 1
	}
	return sum / weights
}

// labelNoise is what the learning rates of an update are divided by. An update has no weight decay, and the loss that the steps of
// LAMB and Adam add by chance grows with the rate times the deviation of the gradients.
func (r resolver) labelNoise() float64 { return math.Sqrt(r.dispersion()) }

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
