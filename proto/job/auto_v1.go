package job

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
)

// The defaults of version 1, which released jobs rely on. One setting can turn off the defaults of others here. New
// defaults belong in recipe.go.

const (
	// An epoch has up to so many steps, and more than half of them, as far as the bounds
	// of a batch allow.
	autoStepsPerEpoch = 150
	// autoTimeSteps is how many times as many there are in the order of time, which has no other
	// epoch.
	autoTimeSteps = 4
	// autoBatchMax is the largest batch, autoLaneMin the least part of one for a lane.
	autoBatchMax, autoLaneMin = 16384, 64

	// Training ends after so many samples, or epochs, if no validation ends it before.
	autoSamples, autoEpochsMax = 20_000_000, 50
	// The same of a job without validation data, which cannot tell when it is enough.
	autoBlindSamples, autoBlindEpochsMax = 2_000_000, 5

	// The rates of lamb for a batch up to autoRateBatch; they grow with the root of larger
	// ones.
	// The bound of the trust ratio makes them a tenth for a single weight.
	autoRowRate, autoDenseRate, autoRateBatch = 0.03, 0.01, 1024

	// The fractions of these rates in a warm start, if there are hidden layers. They
	// magnify small embeddings, so that a day's few records would undo what the model knows.
	autoRowCalm, autoDenseCalm = 0.2, 0.1
	// New rows make up for that. Adam's steps are larger for them anyway, but not while its own step
	// count is young, as it is after an artifact.
	autoBoostCheckpoint, autoBoostArtifact = 2, 4
	// autoFrequentShare keeps the noise of the last steps out of the mean prediction.
	autoFrequentShare = 1.0 / 16
	// autoWarmBeta1 is nearly no momentum. A row's momentum moves only when its value occurs, so with
	// the usual 0.9 most of what a rare value teaches today would arrive days later.
	autoWarmBeta1 = 0.1

	// autoDecayRows is up to how many training rows all rows of the tables decay at every
	// step. It helps most where values are rare, and costs as many updates as steps times
	// rows of the tables, so that the servers have more to do than the workers.
	autoDecayRows = 500_000
)

// prior is how many samples the belief that a weight of a row is zero counts for; its share
// of the training rows is the weight decay. A network that normalises what it is given
// does without large weights, the sum of a model without one needs them.
func (j *Job) prior() float64 {
	switch m := j.Spec.Model; {
	case m.Normalizes():
		return 2000
	case m.Deep() && j.averages():
		return averagedPrior
	case m.Deep():
		return 100
	}
	return linearPrior
}

const linearPrior = 5

// leaveOpen decides what of the training follows from the rows, and fills in what goes with
// it. The other defaults are not filled in yet.
func (j *Job) leaveOpen(given func(path string) bool) {
	t, o := &j.Spec.Train, opener{j, given}
	if j.hasRecipe() {
		o.openRecipe()
		return
	}
	if j.Spec.Data.Retrieval() != nil {
		o.openRetrieval()
		return
	}
	o.open(autoLanes, autoShards)
	if len(j.Spec.Data.Begun()) > 0 {
		o.open(autoEmbeddingDim)
	}
	if t.ScaleRule == "" || t.ScaleRule == ScaleNone {
		o.open(autoBatchSize)
	}
	o.openEpochs()
	setDefault(&t.Optimizer.Name, optim.LAMB)
	network, of := t.Optimizer.Dense(), rowOptimizer
	if t.DenseOptimizer != nil {
		network, of = *t.DenseOptimizer, denseOptimizer
		setDefault(&network.Name, t.Optimizer.Dense().Name)
	}
	if o.learn(&network, of, denseOptimizer) {
		t.DenseOptimizer = &network
		o.normalise()
		o.open(autoBiasRate)
	}
	o.open(autoBiasInit, autoShuffle)
	if len(j.Spec.Data.Tasks) > 0 { // they start at the means of their labels
		j.Spec.Auto = slices.DeleteFunc(j.Spec.Auto, func(path string) bool { return path == autoBiasRate || path == autoBiasInit })
	}
	if j.Spec.Model.HasStatistics() || j.Spec.From != nil {
		o.open(autoFixedNorm)
	}
	if o.learn(&t.Optimizer, rowOptimizer, rowOptimizer) && t.Mode != ModeAsync && t.NoiseScale == 0 && t.Optimizer.Granularity == "" &&
		!given(rowOptimizer+autoDecay) && !given(rowOptimizer+".coupled") {
		t.Optimizer.Coupled = true
		o.open(rowOptimizer+autoDecay, rowOptimizer+autoEveryRow, rowOptimizer+".coupled")
	}
	if j.Spec.From != nil && slices.Contains(j.Spec.Auto, rowOptimizer+autoRate) {
		o.open(autoBoost, autoFrequent, rowOptimizer+autoBeta1)
	}
	if j.Spec.From != nil {
		o.open(autoBatchNorm, autoHidden, autoEmbeddingDim, autoTables) // of the model before, see GoOn
	}
	if j.defaultRates() {
		o.open(rowOptimizer+autoLookAhead, denseOptimizer+autoLookAhead, autoFrequent)
	}
	o.openPlain()
	o.openBudget()
}

// defaultRates reports whether the job leaves both optimizers to fathom.
func (j *Job) defaultRates() bool {
	return slices.Contains(j.Spec.Auto, rowOptimizer+autoRate) && slices.Contains(j.Spec.Auto, denseOptimizer+autoRate)
}

func (o opener) openEpochs() {
	if !o.job.Spec.Data.InTime() && o.open(autoEpochs) {
		if o.job.Spec.Search != nil {
			o.open(autoSearchEpochs)
		}
		o.stopByValidation()
	}
}

// stopByValidation lets the validations decide when the training ends, where there are any.
func (o opener) stopByValidation() {
	t := &o.job.Spec.Train
	if !o.job.Spec.Data.validates() {
		return
	}
	if o.open(autoStopping) {
		t.EarlyStopping = &EarlyStopping{}
	}
	if o.open(autoPlateau) {
		t.Plateau = &Plateau{}
	}
	if t.Mode != ModeAsync {
		o.open(autoRestoreBest)
	}
}

// learn leaves the rate of an optimizer open that is lamb without one, with its schedule and
// the bounds of its trust ratio; false: it is another one. Its settings are given at the
// path of, and are those of the optimizer at path.
func (o opener) learn(c *optim.Config, of, path string) bool {
	if c.Name != optim.LAMB || o.given(of+autoRate) {
		return false
	}
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return o.given(of + name) })
	}
	o.open(path + autoRate)
	if !has(".trust_floor", ".trust_min", ".trust_max", ".convention") {
		c.TrustFloor, c.TrustMax = 1, 0.1
		o.open(path+".trust_floor", path+".trust_max")
	}
	if !has(".schedule", autoSteps) && (!o.job.Spec.Data.InTime() || o.job.Spec.From != nil) { // see OverParts
		c.Schedule = optim.Linear
		o.open(path+autoSteps, path+".schedule")
	}
	return true
}

// normalise lets the hidden layers normalise, without which they learn from embeddings
// of small values slowly. So they need not be wide.
func (o opener) normalise() {
	m := &o.job.Spec.Model
	named := *m
	setDefault(&named.Name, o.job.defaultModel())
	if m.Tower != "" || len(named.WithDefaults().Hidden) == 0 || !o.open(autoBatchNorm) {
		return
	}
	m.BatchNorm = !o.job.Spec.Data.InTime() // there it has the statistics of older parts
	if o.open(autoHidden) {
		m.Hidden = []int{128, 64}
	}
}

// ForRows returns the job with the settings that Spec.Auto names worked out for a
// training split of so many rows. It names none any more.
func (j *Job) ForRows(rows int64) *Job { return j.ForData(rows, -1) }

// forRows is ForRows where the rarer label has a known share.
func (j *Job) forRows(rows int64, rarer float64) *Job {
	s := j.apart()
	t := &s.Spec.Train
	s.Spec.Auto = nil
	open := func(path string) bool { return slices.Contains(j.Spec.Auto, path) }
	goesOn, calm, denseCalm := s.Spec.From != nil, 1.0, 1.0
	plain := j.plain(rarer * float64(rows))
	decays := !goesOn && !t.roundsState() && (rows <= autoDecayRows || rows <= plainDecayRows && plain && open(autoAverage))
	s.settlePlain(open, plain, decays)
	if m := s.Spec.Model; goesOn && (m.Normalizes() || m.BatchNorm2 || m.Deep() && j.defaultRates()) {
		calm, denseCalm = autoRowCalm, autoDenseCalm
		if s.Spec.From.NewLayers {
			denseCalm = 1
		}
	}
	for i := 0; i < len(s.Spec.Data.Tasks) && !goesOn && !j.defaultRates(); i++ {
		s.Spec.Data.Tasks[i].Shares = nil // such a job keeps the model of its release
	}
	if open(autoLanes) {
		t.Lanes = j.lanesFor(rows)
	}
	if open(autoBatchSize) {
		t.BatchSize = autoBatch(rows, t.Lanes)
		if s.Spec.Data.InTime() && !goesOn {
			t.BatchSize = autoBatch(rows/autoTimeSteps, t.Lanes)
		}
		if open(autoLanes) && t.Lanes > leastLanes {
			t.BatchSize = max(t.BatchSize, t.Lanes*laneRecords)
		}
	}
	if open(autoEpochs) {
		t.Epochs = max(autoPasses(rows, s.Spec.Data.validates()), t.Monitor.MinEpochs)
		if goesOn {
			t.Epochs = max(1, t.Monitor.MinEpochs)
		}
	}
	switch {
	case !open(autoBatchSize) || !j.defaultRates() || t.Lanes > leastLanes:
	case !goesOn:
		t.BatchSize = halved(t.BatchSize, 256, rows*int64(t.Epochs), leastSteps)
	case calm < 1 && !s.Spec.Model.Normalizes():
		t.BatchSize = halved(t.BatchSize, 64, rows, epochSteps)
	}
	if m := &s.Spec.Model; open(autoFixedNorm) {
		m.FixedBatchNorm = goesOn && !s.Spec.From.NewLayers && m.HasStatistics()
	}
	if open(autoShuffle) {
		s.Spec.Data.ShuffleVersion = s.Spec.Data.shuffleFor(rows)
	}
	if open(autoSearchEpochs) {
		s.Spec.Search.Epochs = t.Epochs
	}
	if open(autoRestoreBest) {
		t.RestoreBest = s.Spec.Checkpoint.Dir != "" && !goesOn // where else would it be kept
	}
	if open(rowOptimizer + autoDecay) {
		if t.Optimizer.WeightDecay = 0; decays {
			t.Optimizer.WeightDecay = round(min(1, s.prior()/float64(max(rows, 1))))
		}
	}
	if open(autoLinearDecay) {
		if t.LinearWeightDecay = 0; s.averages() && rarer*float64(rows) < autoScarceLabels && s.prior() > linearPrior {
			t.LinearWeightDecay = round(min(1, linearPrior/float64(max(rows, 1))))
		}
	}
	if open(rowOptimizer + autoEveryRow) {
		t.Optimizer.EveryRow = t.Optimizer.WeightDecay > 0 || s.averages()
	}
	if open(autoPeriod) {
		if t.Optimizer.AverageSteps = 0; s.averages() {
			t.Optimizer.AverageSteps = s.StepsPerEpoch(rows)
		}
	}
	if open(autoBoost) && calm < 1 {
		t.NewRowBoost = autoBoostCheckpoint
		if t.Optimizer.Since == 0 {
			t.NewRowBoost = autoBoostArtifact
		}
	}
	if open(autoFrequent) && calm < 1 {
		t.FrequentShare = autoFrequentShare
	} else if open(autoFrequent) && j.defaultRates() {
		t.FrequentShare = s.frequentShare()
	}
	if open(rowOptimizer+autoBeta1) && goesOn {
		t.Optimizer.Beta1 = autoWarmBeta1
	}
	steps := s.Steps(rows)
	if goesOn {
		steps++ // a schedule gives its last step a rate of 0, and a small file has no other
	}
	larger := max(1, math.Sqrt(float64(t.BatchSize)/autoRateBatch))
	for _, o := range []struct {
		c    *optim.Config
		path string
		rate float64
	}{{&t.Optimizer, rowOptimizer, autoRowRate * calm}, {t.DenseOptimizer, denseOptimizer, autoDenseRate * denseCalm}} {
		if open(o.path + autoRate) {
			o.c.LearningRate = round(o.rate * larger)
		}
		if open(o.path + autoLookAhead) {
			o.c.LookAhead = s.lookAhead()
		}
		if open(o.path + autoSteps) {
			o.c.DecaySteps = min(max(1, steps-o.c.WarmupSteps), optim.StepsMax)
		}
	}
	return s
}

// OverParts returns the job for training files in time order, of which there are so many. Over several
// files the default learning rates stay constant: a schedule would leave none for the newest. Call it
// before ForRows.
func (j *Job) OverParts(parts int) *Job {
	s := j.apart()
	t := &s.Spec.Train
	for path, o := range map[string]*optim.Config{rowOptimizer: &t.Optimizer, denseOptimizer: t.DenseOptimizer} {
		if parts > 1 && slices.Contains(j.Spec.Auto, path+".schedule") {
			o.Schedule, o.DecaySteps = optim.Constant, 0
			s.Spec.Auto = s.without(path + autoSteps).without(path + ".schedule").Spec.Auto
		}
	}
	return s
}

// autoBatch is the least batch with no more than autoStepsPerEpoch.
func autoBatch(rows int64, lanes int) int {
	batch := int64(autoLaneMin * lanes)
	for batch < autoBatchMax && rows > batch*autoStepsPerEpoch {
		batch *= 2
	}
	return int(batch)
}

// autoPasses is how often the rows are passed at most.
func autoPasses(rows int64, validated bool) int {
	samples, most := int64(autoBlindSamples), int64(autoBlindEpochsMax)
	if validated {
		samples, most = autoSamples, autoEpochsMax
	}
	return int(min(max(samples/max(rows, 1), 1), most))
}
