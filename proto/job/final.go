package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
)

// FinalStage trains the model on the held-out records once it has been scored on them.
type FinalStage struct {
	Epochs int `json:"epochs,omitempty"`
	// RateFactor multiplies the learning rates of the job.
	RateFactor float32 `json:"learning_rate_factor,omitempty"`
}

const (
	autoFinalEpochs = "train.final_stage.epochs"
	autoFinalRate   = "train.final_stage.learning_rate_factor"
)

// finalDefaults gives the stage its plain defaults. In an event log it is another name for final_epochs.
func (j *Job) finalDefaults() {
	t := &j.Spec.Train
	if t.FinalStage == nil {
		return
	}
	t.FinalStage = new(*t.FinalStage)
	if e := j.Spec.Data.Events; e != nil {
		setDefault(&t.FinalStage.Epochs, e.FinalEpochs)
		e.FinalEpochs = t.FinalStage.Epochs
		setDefault(&t.FinalStage.RateFactor, 1)
	}
	setDefault(&t.FinalStage.Epochs, 1)
	setDefault(&t.FinalStage.RateFactor, 0.2)
}

// NoFinalStage says why a job that asks for the final stage goes without it, and is empty otherwise.
func (j *Job) NoFinalStage() string {
	switch d := &j.Spec.Data; {
	case j.Spec.Train.FinalStage == nil:
	case j.Spec.Search != nil:
		return "the final stage is left out, because spec.search has stages of its own: use --budget, or continue with --from on the held-out records"
	case d.InTime() && d.Holdout.Random():
		return "the final stage is left out, because it would return to old records after the newest ones: with spec.data.order: time, hold out by time"
	}
	return ""
}

// FinalSplits names the splits that the final stage trains on, and none if the job has no such stage. Test files are never
// among them, and neither are validation files that an earlier model has trained on.
func (j *Job) FinalSplits() (names []string) {
	d := &j.Spec.Data
	if d.Events != nil {
		return []string{SplitNewest}
	}
	if j.Spec.Train.FinalStage == nil || j.NoFinalStage() != "" {
		return nil
	}
	if d.Holdout.Validates() || d.Has("valid") {
		names = append(names, "valid")
	}
	if d.Holdout.Tests() {
		names = append(names, "test")
	}
	return names
}

// TestsAtEnd reports whether the job has test records that the final stage leaves alone.
func (j *Job) TestsAtEnd() bool {
	return j.Spec.Data.Has("test") && !slices.Contains(j.FinalSplits(), "test")
}

// clock checks the field with the time of a record.
func (c *checker) clock(d *Data) {
	first := slices.IndexFunc(d.Fields, func(f Field) bool { return f.Clock })
	for i, f := range d.Fields {
		switch path := at("spec.data.fields", i) + ".clock"; {
		case !f.Clock:
		case f.Transform != TransformQuantile:
			c.fault(path, "needs type: numeric and transform: quantile, whose edges divide the time into periods")
		case i > first:
			c.fault(path, "field %s is the clock already: remove one of the two", d.Fields[first].Name)
		}
	}
}

// keepClock lets a warm start count by the periods of the earlier model, or by none if that had no such clock.
func (d *Data) keepClock(was *Data) {
	for i := range d.Fields {
		f, k := &d.Fields[i], fieldNamed(was.Fields, d.Fields[i].Name)
		f.Clock = f.Clock && k >= 0 && was.Fields[k].Clock && slices.Equal(f.Edges, was.Fields[k].Edges)
	}
}

// InFinalStage returns the job by which the final stage trains on so many records, from the model of a step. It is a warm
// start from this job, which must have its calibration. positives is the share of those among the records, or negative.
func (j *Job) InFinalStage(step uint64, records int64, positives float64) *Job {
	s := j.apart()
	t := &s.Spec.Train
	if s.Spec.Data.Events != nil { // its learning rates are constant, so it simply goes on
		return s.OnNewest()
	}
	s.Spec.From = &From{Schedule: ScheduleRestart, ZeroRows: s.Spec.Data.Retrieval() == nil, Records: j.recordsAt(step)}
	if from := j.Spec.From; from != nil {
		s.Spec.From.Absent, s.Spec.From.Encodings = from.Absent, from.Encodings
	}
	s.Spec.Model.FixedBatchNorm = s.Spec.Model.HasStatistics()
	t.Epochs, t.Monitor.PerEpoch = t.FinalStage.Epochs, 1
	if s.Spec.Data.InTime() {
		t.Epochs = 1
	}
	t.Monitor.MinEpochs = 0
	t.Plateau, t.EarlyStopping, t.RestoreBest = nil, nil, false
	if s.Spec.Calibration.Method == CalibrationPlatt && s.Spec.Data.Has("valid") { // the weight would undo the calibration
		t.PositiveWeight = 1
	}
	steps := s.Steps(records)
	if t.ScaleRule != ScaleNone {
		steps = steps * int64(t.BatchSize) / int64(t.BaseBatchSize)
	}
	for _, o := range []*optim.Config{&t.Optimizer, t.DenseOptimizer} {
		o.LearningRate *= t.FinalStage.RateFactor
		o.Since, o.WarmupSteps, o.AverageSteps = int64(step), 0, 0
		o.Schedule, o.DecaySteps, o.DecayRate, o.LeastRate = optim.Linear, steps+1, 0, 0
	}
	if t.Optimizer.HasMoments() { // the rows of the held-out records must not drift on with the momentum of others
		t.Optimizer.Beta1 = warmBeta1
	}
	usual := s.FollowsRules() && t.Optimizer.Name == optim.LAMB && t.ScaleRule == ScaleNone && !s.Async() && s.Spec.Data.Retrieval() == nil
	if usual && s.Spec.Data.timed() { // the newest records bring new ids, as the next day does
		t.Optimizer.Epsilon = max(t.Optimizer.Epsilon, s.warmEpsilon(positives))
		setDefault(&t.LinearRateFactor, warmLinearRate)
	}
	if positives >= 0 && len(s.Spec.Data.Tasks) == 0 && !s.Async() && !s.Spec.Data.absoluteWeights() {
		gains := float64(biasGains)
		if h := s.Spec.Data.Holdout; j.Spec.From != nil && h.Random() && len(s.Spec.Data.Valid) == 0 {
			// A sample of the day is no newer than the rest, so it counts only by its share. The schedule halves the sum.
			gains = 2 * (h.Valid + h.Test)
		}
		t.BiasLearningRate = s.biasRate(records, s.odds(records, positives), 1, gains)
	}
	return s
}

// timed reports whether the held-out records are known to be newer than the others.
func (d *Data) timed() bool {
	return d.Holdout != nil && d.Holdout.Column != "" || d.Holdout == nil && slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Clock })
}

var finalRules = map[string]rule{
	"spec.train.final_stage":                      means("Trains the model on the held-out records once it has been scored on them, so that the exported model has seen all records. Write `{}` to turn it on with its defaults. See [the final stage](splits.md#the-final-stage).").byDefault("off, except for an event log"),
	"spec.train.final_stage.epochs":               means("How many epochs it trains on those records.").in(1, 100).byDefault("`1`, and `final_epochs` for an event log"),
	"spec.train.final_stage.learning_rate_factor": means("What the learning rates of the job are multiplied by.").in(0.0001, 10).byDefault("`0.2`, and `1` for an event log"),
	"spec.data.fields[].fold_span":                means("For a `clock`, the length of a day in its unit, such as 86400. In updates and the final stage, a record's statistics then [leave out its own day](features.md#how-leakage-is-prevented).").in(0, 1<<50).byDefault("random folds"),
	"spec.data.fields[].clock":                    means("Marks the quantile field that has the time of a record. Statistics then [count only the past](features.md#how-leakage-is-prevented). With `unused`, the model does not read it.").byDefault("`false`"),
	"spec.data.learned":                           means("Checksums by which fathom [recognizes the records that a model has learned](splits.md#learned-records). fathom fills them in."),
	"spec.data.feedback_until":                    means("When the newest file of [feedback](feedback.md) was written that the model has trained on, in milliseconds since 1970. Servers read only later files. A follower fills it in.").in(0, 1e15),
	"spec.data.seen":                              means("The held-out splits that have such records or none at all, and are therefore not scored. fathom fills them in."),
}
