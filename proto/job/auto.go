package job

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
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
	autoBoost        = "train.new_row_boost"
	autoFrequent     = "train.frequent_share"
	autoFixedNorm    = "model.fixed_batch_norm"
	autoHidden       = "model.hidden"
	autoFMFields     = "model.fm_fields"
	autoFMScale      = "model.fm_scale"
	autoMinCount     = "embedding.min_count"
	autoCountOnce    = "data.events.count_once"
	autoLinearRate   = "train.linear_rate_factor"
	autoState        = "train.state_precision"
	autoMinDelta     = "train.monitor.min_delta"
	// autoEmbeddingDim is open where a field begins with vectors (WithVectors).
	autoEmbeddingDim = "model.embedding_dim"
	// autoTables is open where the job goes on from a model, whose layout it then has.
	autoTables = "embedding.tables"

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
)

// byRows lists them.
func byRows() []string {
	return []string{autoLanes, autoBatchSize, autoEpochs, autoSearchEpochs, autoRestoreBest, autoBiasInit, autoBiasRate, autoFixedNorm,
		autoBoost, autoFrequent, rowOptimizer + autoBeta1,
		rowOptimizer + autoRate, rowOptimizer + autoSteps, rowOptimizer + autoDecay, rowOptimizer + autoEveryRow,
		denseOptimizer + autoRate, denseOptimizer + autoSteps, autoShuffle, autoAverage, autoPeriod, autoLinearDecay}
}

// autoSettings lists all that Spec.Auto may name. Those that are not by the rows have
// their values at once, and are named because they go with the others: a job that goes on
// from a checkpoint has all of them from there (Like).
func autoSettings() []string {
	all := append(byRows(), autoStopping, autoPlateau, autoMetric, autoCalibration, autoBatchNorm, autoHidden, autoEmbeddingDim, autoTables, autoShards)
	for _, o := range []string{rowOptimizer, denseOptimizer} {
		all = append(all, o+".trust_floor", o+".trust_max", o+".schedule", o+".coupled")
	}
	for _, rule := range recipe {
		all = append(all, rule.path)
	}
	return all
}

// assumedRows stands for the rows of files until they are counted. What is worked out
// from it is good for checking and sizing only.
const assumedRows = 1_000_000

// opener notes in Spec.Auto what the text of a job does not give.
type opener struct {
	job *Job
	// given reports whether a path below spec is there.
	given func(path string) bool
}

// open notes the settings that are not given, and reports whether the first is one of them.
func (o opener) open(paths ...string) bool {
	for _, path := range paths {
		if auto := &o.job.Spec.Auto; !o.given(path) && !slices.Contains(*auto, path) {
			*auto = append(*auto, path)
		}
	}
	return !o.given(paths[0])
}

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
		if !slices.Contains(autoSettings(), path) || !valueAt(reflect.ValueOf(&j.Spec), path).IsValid() {
			c.fault(at("spec.auto", i), "%q is not worked out from the rows; fathom fills in this list, leave it out", short(path))
		}
	}
}

// Like returns the job with what it leaves open as another job has it.
func (j *Job) Like(of *Job) *Job {
	s := j.apart()
	s.Spec.Auto = slices.DeleteFunc(slices.Clone(j.Spec.Auto), func(path string) bool { return !slices.Contains(of.Spec.Auto, path) })
	for _, path := range j.Spec.Auto {
		to, from := valueAt(reflect.ValueOf(&s.Spec), path), valueAt(reflect.ValueOf(&of.Spec), path)
		if to.IsValid() && from.IsValid() {
			to.Set(from)
		}
	}
	if s.Spec.From != nil && of.Spec.From != nil {
		s.Spec.From = new(*s.Spec.From)
		setDefault(&s.Spec.From.Records, of.Spec.From.Records)
		if slices.Contains(j.Spec.Auto, autoLanes) {
			s.Spec.From.Lanes = of.Spec.From.Lanes
		}
	}
	if e := &s.Spec.Embedding; len(j.Spec.Auto) > 0 && (len(of.Spec.Auto) == 0 || e.Sketches == nil) {
		e.Sketches = of.Spec.Embedding.Sketches
	}
	// Parsing the file of a job that an earlier release has begun must not make it another job.
	if d, was := &s.Spec.Data, of.Spec.Data; d.Rules == d.defaultRules() && was.Rules >= RulesNormal && was.Rules < d.Rules {
		if d.Rules = was.Rules; d.Quotes == QuotesAuto {
			d.Quotes = was.Quotes
		}
	}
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
		return j.hasRecipe() && len(j.Spec.Auto) > 0 && (j.Spec.From == nil || j.Spec.From.StateHash == "")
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

// predates reports whether the job was read by a release that did not have the rule for a setting yet. It keeps what that
// release did, and its file is the same job as before.
func (j *Job) predates(path string) bool {
	value := valueAt(reflect.ValueOf(&j.Spec), path)
	added := strings.HasSuffix(path, autoVersion) || path == autoLinearRate || path == autoState || path == autoSettled || path == autoSample
	return added && !slices.Contains(j.Spec.Auto, path) && value.IsValid() && value.IsZero()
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
