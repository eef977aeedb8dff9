package job

import (
	"math"
	"slices"
)

const (
	autoSettled = "train.settled_rate_factor"
	// leastSettledRate keeps the oldest rows able to follow a drift.
	leastSettledRate = 0.1
	// settlingUpdates is how many updates a row gets at the full rate, with batches of fullRateBatch records or more. "The step of
	// a row in an update" in e2e/measure/README.md has measurements on both sides.
	settlingUpdates = 50
)

// EarlierRecords says how many records the earlier models of a warm start have trained on. Rows count their updates only in warm
// starts, and a checkpoint keeps the counts. What a row has seen before that is estimated from these numbers.
type EarlierRecords struct {
	// Uncounted is about how many records were learned before the rows began to count.
	Uncounted int64 `json:"uncounted"`
	// Counted is how many were trained on since then, once for each epoch.
	Counted int64 `json:"counted,omitempty"`
	// Step is the one at which this job begins.
	Step uint64 `json:"step,omitempty"`
}

// Settles reports whether the steps of a row shrink with the number of its updates.
func (j *Job) Settles() bool {
	return j.Spec.Train.SettledRateFactor > 0 && j.Spec.From != nil && j.Spec.From.Records != nil
}

// UpdatesToSettle returns after how many updates the rate of a row begins to fall. A small batch has a lower default rate, and
// keeps it until a row of a large batch would have fallen to it.
func (j *Job) UpdatesToSettle() float32 {
	return settlingUpdates * fullRateBatch / float32(min(j.Spec.Train.BatchSize, fullRateBatch))
}

// WithEarlierRecords returns a warm start with its EarlierRecords, if it needs one. The earlier model has had so many steps.
func (j *Job) WithEarlierRecords(before *Job, steps uint64, artifact bool) *Job {
	s := j.apart()
	s.Spec.From = new(*j.Spec.From)
	byRule := slices.Contains(j.Spec.Auto, autoSettled)
	switch {
	case byRule && !j.resolverFor(Facts{}).adapts(), !byRule && j.Spec.Train.SettledRateFactor == 0:
		s.Spec.From.Records = nil
	case artifact: // it has no counts, and its steps start over
		s.Spec.From.Records = &EarlierRecords{Uncounted: before.recordsLearned(steps)}
	case before.Settles():
		s.Spec.From.Records = before.recordsAt(steps)
	default:
		s.Spec.From.Records = &EarlierRecords{Uncounted: before.recordsLearned(steps), Step: steps}
	}
	return s
}

// recordsAt returns the EarlierRecords of a job that continues from a step of this one, or nil if this one's rows do not count.
func (j *Job) recordsAt(step uint64) *EarlierRecords {
	if !j.Settles() {
		return nil
	}
	h := *j.Spec.From.Records
	h.Counted += int64(step-min(step, h.Step)) * int64(j.Spec.Train.BatchSize)
	h.Step = step
	return &h
}

// recordsLearned estimates how many records the job's model has learned in so many steps. Both estimates can be too low: the
// samples count equal records once, and the steps miss the earlier models and an early stop.
func (j *Job) recordsLearned(steps uint64) int64 {
	t := &j.Spec.Train
	ownSteps := int64(steps) - t.Optimizer.Since
	return max(j.Spec.Data.sampledRecords(), ownSteps*int64(t.BatchSize)/int64(max(1, t.Epochs)))
}

// settledRate is the default of Train.SettledRateFactor. The noise that an update adds to a row grows with the square of
// its rate, so it then has the update's share of all records.
func (r resolver) settledRate() any {
	h := r.From.Records
	if h == nil || !r.adapts() {
		return nil
	}
	own := r.Records * int64(r.Train.Epochs)
	share := float64(own) / float64(own+h.Uncounted+h.Counted)
	return round(max(leastSettledRate, math.Sqrt(share)))
}

// warmDenseShare is the network's share of the full learning rate in a warm start. The network has seen every record, so
// it learns no faster than a settled row.
func (r resolver) warmDenseShare() float64 {
	if !r.job.Settles() || !r.adapts() {
		return r.warmShare()
	}
	return min(r.warmShare(), warmRowShare*float64(r.Train.SettledRateFactor)/r.smallBatchFactor())
}

var settlingRules = map[string]rule{
	"spec.train.settled_rate_factor": means("In a warm start, the learning rate of an embedding row [falls as the row gets more updates](warm-starts.md#defaults-of-a-warm-start), down to this share of the job's rate. With 1, all rows have the full rate. It has no effect on a training from scratch.").in(0, 1).byDefault("off"),
	"spec.from.log_odds":             means("The log-odds of the positives that the earlier job has trained on. fathom fills them in."),
	"spec.from.absent":               means("The fields whose [columns are absent](data.md#columns-that-come-and-go) from the training records. They and their crosses get no gradient, and are not counted. fathom fills them in."),
	"spec.from.encodings":            means("The target encodings that go on counting, but [keep their weights](features.md#from-day-to-day). fathom fills them in."),
	"spec.from.records":              means("How many records the earlier models have trained on. fathom fills it in."),
	"spec.from.records.uncounted":    means("About how many records were learned before the rows began to count their updates.").in(0, 1<<60),
	"spec.from.records.counted":      means("How many records were trained on since then, once for each epoch.").in(0, 1<<60),
	"spec.from.records.step":         means("The step at which this job begins."),
}
