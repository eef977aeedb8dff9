package job

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
)

// How long to train, in which batches and at which rates depends on how many rows there
// are, which nobody knows before the workers have counted them. What a job leaves out of
// it is listed in Spec.Auto when its text is read; Resolve works it out.

// The settings that follow from the rows, as Spec.Auto names them: paths below spec.
const (
	autoBatchSize    = "train.batch_size"
	autoEpochs       = "train.epochs"
	autoSearchEpochs = "search.epochs"
	autoRestoreBest  = "train.restore_best"
	autoBiasInit     = "train.bias_init"
	autoBiasRate     = "train.bias_learning_rate"
	autoFrequent     = "train.frequent_share"
	autoFixedNorm    = "model.fixed_batch_norm"
	autoHidden       = "model.hidden"
	autoFMFields     = "model.fm_fields"
	autoFMScale      = "model.fm_scale"
	autoFieldScales  = "model.field_scales"
	autoCenter       = "model.center_gradients"
	autoCountFirst   = "embedding.count_first"
	autoMinCount     = "embedding.min_count"
	autoCountOnce    = "data.events.count_once"
	autoLinearRate   = "train.linear_rate_factor"
	autoState        = "train.state_precision"
	autoMinDelta     = "train.monitor.min_delta"
	autoMetric       = "train.monitor.metric"
	autoPerEpoch     = "train.monitor.per_epoch"
	autoStopping     = "train.early_stopping"
	autoPlateau      = "train.plateau"
	autoAverage      = "train.average_weights"
	autoPeriod       = rowOptimizer + ".average_steps"
	autoCalibration  = "calibration.method"
	autoLinearDecay  = "train.linear_weight_decay"
	autoDepth        = "train.pipeline_depth"
	autoTransfer     = "train.transfer"
	autoDropout      = "model.dropout"
	// autoBatchNorm has no rule. It is open so that a warm start inherits it.
	autoBatchNorm = "model.batch_norm"
	// autoEmbeddingDim is also open without the rules, for fields that begin with vectors (WithVectors).
	autoEmbeddingDim = "model.embedding_dim"
	// autoTables is open where the job goes on from a model, whose layout it then has.
	autoTables = "embedding.tables"
	// autoShared has no rule. It is open where the network shares the optimizer of the rows, so that a job which has begun keeps its own.
	autoShared = denseOptimizer

	rowOptimizer   = "train.optimizer"
	denseOptimizer = "train.dense_optimizer"
	// Behind one of the two:
	autoRate      = ".learning_rate"
	autoSteps     = ".decay_steps"
	autoDecay     = ".weight_decay"
	autoEveryRow  = ".every_row"
	autoLookAhead = ".look_ahead"
	autoBeta1     = ".beta1"
	autoVersion   = ".version"
	autoWarmup    = ".warmup_steps"
	autoBeta2     = ".beta2"
	autoEpsilon   = ".epsilon"
)

// mayBeOpen reports whether Spec.Auto may name a setting.
func mayBeOpen(path string) bool {
	others := []string{autoShards, autoTables, autoBatchNorm, autoShared}
	return hasRule(path) || slices.Contains(others, path) || slices.Contains(onceOpen, path)
}

// assumedRows stands for the rows of files until they are counted. What is worked out
// from it is good for checking and sizing only.
const assumedRows = 1_000_000

// leaveOpen lists in Spec.Auto what the job leaves to the rules, to pretrained vectors or to the model of a warm start.
// given reports whether the job's text has a path below spec. The plain defaults are not filled in yet.
func (j *Job) leaveOpen(given func(path string) bool) {
	s := &j.Spec
	setDefault(&s.Defaults, DefaultsByRules)
	if s.From != nil { // one job file serves both the first day and the later ones
		s.Model.FieldScales = false
		if s.Train.Optimizer.Counts() {
			s.Train.Optimizer.Version = optim.DefaultVersion
		}
	}
	var paths []string
	if j.FollowsRules() {
		given = s.shareOptimizer(given)
		paths = s.prepareForRules(given)
	} else {
		paths = s.prepareWithoutRules()
	}
	for _, path := range append(paths, autoShards, autoTables, autoEmbeddingDim, autoBatchNorm) {
		if !given(path) && !slices.Contains(s.Auto, path) {
			s.Auto = append(s.Auto, path)
		}
	}
}

// prepareForRules fills in the defaults that the rules build on, and returns the settings that have a rule in this job.
func (s *Spec) prepareForRules(given func(path string) bool) (paths []string) {
	s.Data.openTransforms()
	scale := float32(0.01)
	if s.Data.Retrieval() != nil {
		scale = 0.05
		setDefault(&s.Train.Optimizer.Name, optim.Adam) // before WithDefaults fills in the settings of another
	}
	setDefault(&s.Train.EmbeddingInit.Kind, random.Normal)
	if !given("train.embedding_init.scale") {
		s.Train.EmbeddingInit.Scale = scale
	}
	setDefault(&s.Train.DenseOptimizer, &optim.Config{}) // so that it takes only the name of the other optimizer
	for _, rule := range recipe {
		if valueAt(reflect.ValueOf(s), rule.path).IsValid() && (rule.path != autoSettled || s.From != nil) { // only warm starts have it
			paths = append(paths, rule.path)
		}
	}
	if s.namesAnother(given) {
		paths = append(paths, autoShared)
	}
	return paths
}

// prepareWithoutRules turns stale gradients off for a job with defaults: none. It returns the settings that such a job
// still leaves open: how the work is divided, and the shape and the batch statistics that a warm start keeps.
func (s *Spec) prepareWithoutRules() []string {
	if s.Train.Mode != ModeAsync {
		setDefault(&s.Train.PipelineDepth, new(0))
	}
	setDefault(&s.Train.Optimizer.Version, optim.DefaultVersion)
	if dense := s.Train.DenseOptimizer; dense != nil {
		setDefault(&dense.Version, s.Train.Optimizer.Dense().Version)
	}
	paths := []string{autoLanes, autoShuffle}
	if s.From != nil {
		paths = append(paths, autoHidden, autoFixedNorm)
	}
	return paths
}

// LeavesOpen reports whether a setting, given by its path below spec, waits for the data.
func (j *Job) LeavesOpen(path string) bool { return slices.Contains(j.Spec.Auto, path) }

// guess returns the job with values for what is open, by the rows that synthetic data tell
// or by assumedRows.
func (j *Job) guess() *Job {
	if t := &j.Spec.Train; len(j.Spec.Auto) == 0 || t.PipelineDepth == nil && !j.Async() { // an unknown mode is reported later
		return j
	}
	rows := int64(assumedRows)
	if s := j.Spec.Data.Synthetic; s != nil {
		rows = s.TrainRows
	}
	s := j.ForRows(rows)
	s.Spec.Auto = j.Spec.Auto
	return s
}

// round keeps two digits: what people read should look like what they write.
func round(x float64) float32 {
	short, err := strconv.ParseFloat(strconv.FormatFloat(x, 'g', 2, 64), 32)
	if err != nil {
		panic(fmt.Sprintf("job: BUG: round %v: %v", x, err))
	}
	return float32(short)
}

// auto checks the settings that are said to be worked out.
func (c *checker) auto(j *Job) {
	for i, path := range j.Spec.Auto {
		if !mayBeOpen(path) || !valueAt(reflect.ValueOf(&j.Spec), path).IsValid() {
			c.fault(at("spec.auto", i), "%q is not worked out from the rows; fathom fills in this list, leave it out", short(path))
		}
	}
}

// Like returns the job with what it leaves open as another job has it.
func (j *Job) Like(of *Job) *Job {
	s := j.apart()
	s.Spec.Auto = slices.DeleteFunc(slices.Clone(of.Spec.Auto), func(path string) bool { return !slices.Contains(j.Spec.Auto, path) })
	for _, path := range j.Spec.Auto {
		to, from := valueAt(reflect.ValueOf(&s.Spec), path), valueAt(reflect.ValueOf(&of.Spec), path)
		if to.IsValid() && from.IsValid() {
			to.Set(from)
		}
	}
	if s.Spec.From != nil && of.Spec.From != nil {
		s.Spec.From = new(*s.Spec.From)
		setDefault(&s.Spec.From.Records, of.Spec.From.Records)
	}
	if e := &s.Spec.Embedding; len(j.Spec.Auto) > 0 && (len(of.Spec.Auto) == 0 || e.Sketches == nil) {
		e.Sketches = of.Spec.Embedding.Sketches
	}
	s.likeEarlierRelease(of, j.Spec.Auto)
	setDefault(&s.Spec.Data.Identity.Chosen, of.Spec.Data.Identity.Chosen)
	if e, was := s.Spec.Data.Events, of.Spec.Data.Events; e != nil && was != nil {
		setDefault(&e.Digest, was.Digest)
	}
	if s.Spec.Data.Seen == nil {
		s.Spec.Data.Seen = of.Spec.Data.Seen
	}
	if h := of.Spec.Data.Holdout; h != nil {
		s.Spec.Data = s.Spec.Data.WithHoldoutFrom(h.ValidFrom)
	}
	if delay := of.Spec.Data.LabelDelay; delay != nil {
		s.Spec.Data = s.Spec.Data.WithDelayWindow(delay.Window)
		if !delay.Waits() { // it leaves out learned records
			setDefault(&s.Spec.Data.LabelDelay, delay)
		}
	}
	s.vectorsLike(of, true)
	s.Spec.Data.keepTransforms(&of.Spec.Data)
	s.Spec.Data = s.Spec.Data.FittedLike(of.Spec.Data)
	return s
}

// SameModel reports whether two jobs train the same model from the same data, where what
// one of them leaves open is as the other has it.
func SameModel(a, b *Job) bool {
	a, b = aligned(a, b)
	return a.Digest() == b.Digest()
}

// aligned returns two jobs that agree in what either leaves open. But if neither has seen its data, a value that replaces a
// rule in only one of them must not pass for the result of that rule.
func aligned(a, b *Job) (_, _ *Job) {
	unsettled := func(j *Job) bool {
		return j.FollowsRules() && len(j.Spec.Auto) > 0 && (j.Spec.From == nil || j.Spec.From.StateHash == "")
	}
	if unsettled(a) && unsettled(b) {
		for _, path := range slices.Concat(a.Spec.Auto, b.Spec.Auto) {
			if path != autoShards && !a.predates(path) && !b.predates(path) && slices.Contains(a.Spec.Auto, path) != slices.Contains(b.Spec.Auto, path) {
				a, b = a.without(path), b.without(path)
			}
		}
	}
	a = a.Like(b)
	return a, b.Like(a)
}

// apart returns a copy of the job that shares no memory with it that the settings of
// Spec.Auto are in.
func (j *Job) apart() *Job {
	s := *j
	if o := s.Spec.Train.DenseOptimizer; o != nil {
		dense := *o
		s.Spec.Train.DenseOptimizer = &dense
	}
	if f := s.Spec.Train.FinalStage; f != nil {
		s.Spec.Train.FinalStage = new(*f)
	}
	if s.Spec.Search != nil {
		search := *s.Spec.Search
		s.Spec.Search = &search
	}
	s.Spec.Data = s.Spec.Data.apart()
	return &s
}

// valueAt is what a path like train.epochs leads to, or nothing behind a nil pointer.
func valueAt(v reflect.Value, path string) reflect.Value {
	for name := range strings.SplitSeq(path, ".") {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			return v
		}
		m, ok := memberNamed(v.Type(), name)
		if !ok {
			return reflect.Value{}
		}
		v = v.Field(m.index)
	}
	return v
}
