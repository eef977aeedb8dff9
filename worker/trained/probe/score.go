package probe

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
)

// Score is that of a model on the records.
type Score struct {
	AUC     float64 `json:"auc"`
	LogLoss float64 `json:"logloss"`
	// Losses has the log loss of every record, and Weights its weight. The mean weight is 1.
	Losses  []float64 `json:"-"`
	Weights []float64 `json:"-"`
	records []model.Record

	// Result has all metrics.
	Result eval.Result `json:"-"`
	// Tasks has the score of each task on the records that have its label. The figures above are then their weighted means.
	Tasks []*Score `json:"-"`
	// share is the part that a task has in these means.
	share float64
	// placed has the results of placements.
	placed [2]struct{ shares, weights []float64 }
	// part measures one of so many equal parts of the records.
	part func(i, parts int) eval.Result
}

// ScoreOf scores records with the rows of a model and dense tensors. The batches are scored side by side, so rows must allow
// several pulls at a time.
func ScoreOf(ctx context.Context, j *job.Job, rows network.Weights, dense [][]float32, records []*dataset.Batch) (*Score, error) {
	scorer, err := network.NewScorer(j, rows, dense, model.Weights{})
	if err != nil {
		return nil, err
	}
	return scoreBy(ctx, scorer, j, records)
}

// Towers returns what runs the network of a retrieval task on batches.
func Towers(ctx context.Context, j *job.Job, rows network.Weights, dense [][]float32) (func(*dataset.Batch) ([]float32, error), error) {
	scorer, err := network.NewScorer(j, rows, dense, model.Weights{})
	return func(b *dataset.Batch) ([]float32, error) { return scorer.Towers(ctx, &request.Records{Batch: *b}) }, err
}

// Predictions returns those that ScoreOf measures, record after record.
func Predictions(ctx context.Context, j *job.Job, rows network.Weights, dense [][]float32, records ...*dataset.Batch) ([]float32, error) {
	scorer, err := network.NewScorer(j, rows, dense, model.Weights{})
	if err != nil {
		return nil, err
	}
	return scorer.MeasuredAll(ctx, records)
}

func scoreBy(ctx context.Context, scorer *network.Scorer, j *job.Job, records []*dataset.Batch) (*Score, error) {
	scores, err := scorer.MeasuredAll(ctx, records)
	if err != nil {
		return nil, err
	}
	var labels, weights []float32
	for _, b := range records {
		labels, weights = append(labels, b.Truth(0, b.N)...), append(weights, b.Samples...)
	}
	return NewScore(j.Head(), scores, labels, weights...), nil
}

// NewScore measures predictions against labels, with the weights of the records if they have any.
func NewScore(head *model.Head, predictions, labels []float32, weights ...float32) *Score {
	n, tasks := len(labels)/len(head.Tasks()), head.Tasks()
	width := len(predictions) / max(1, n)
	measure := func(lo, hi int) *eval.Accumulator {
		block := &eval.Accumulator{}
		head.Measure(block, predictions[lo*width:hi*width], labels[lo*len(tasks):hi*len(tasks)], weights[min(lo, len(weights)):], nil)
		return block
	}
	var blocks []*eval.Accumulator // those of workers and of predict, so that the log loss has the same bits
	for lo := 0; lo < n; lo += job.EvaluationBlockRows {
		blocks = append(blocks, measure(lo, min(lo+job.EvaluationBlockRows, n)))
	}
	s := scoreOf(head.Merge(blocks...))
	s.part = func(i, parts int) eval.Result { return head.Merge(measure(i*n/parts, (i+1)*n/parts)) }
	if head.Plain || n == 0 {
		s.records, s.Losses, s.Weights = slices.Grow(s.records, n), slices.Grow(s.Losses, n), slices.Grow(s.Weights, n)
		for _, r := range head.Records(0, predictions, labels, weights) {
			s.add(r)
		}
		return s
	}
	var total float64
	for _, t := range tasks {
		total += float64(t.Weight)
	}
	s.Losses, s.Weights = make([]float64, n), slices.Repeat([]float64{1}, n) // the losses include the weights, which differ by task
	for k, t := range tasks {
		own := scoreOf(s.Result.Parts[k])
		own.share, s.Tasks = float64(t.Weight)/total, append(s.Tasks, own)
		for i, r := range head.Records(k, predictions, labels, weights) {
			own.add(r)
			s.Losses[i] += own.share * r.Loss * float64(r.Weight) * float64(n) / own.Result.Weight
		}
	}
	return s
}

func scoreOf(r eval.Result) *Score { return &Score{AUC: r.AUC, LogLoss: r.LogLoss, Result: r} }

func (s *Score) add(r model.Record) {
	s.records, s.Losses = append(s.records, r), append(s.Losses, r.Loss)
	s.Weights = append(s.Weights, float64(r.Weight)*float64(s.Result.Samples)/s.Result.Weight)
}

// Metric names what suits the tasks for telling small differences: the AUC of binary labels and rankings, the RMSE of a single
// regression, and otherwise the loss. The accuracy of classes would hide all that does not change the likeliest one.
func (s *Score) Metric() string {
	parts := s.Result.Parts
	if len(parts) == 0 {
		parts = []eval.Result{s.Result}
	}
	switch {
	case !slices.ContainsFunc(parts, func(r eval.Result) bool { return r.Type == model.Regression || r.Type == model.Multiclass }):
		return eval.AUC
	case len(parts) == 1 && parts[0].Type == model.Regression:
		return eval.RMSE
	}
	return eval.LogLoss
}

// Worse returns by how much the score is worse than another one, in their Metric.
func (s *Score) Worse(than *Score) float64 {
	switch s.Metric() {
	case eval.AUC:
		return than.AUC - s.AUC
	case eval.RMSE:
		return s.Result.Values[eval.RMSE] - than.Result.Values[eval.RMSE]
	}
	return s.LogLoss - than.LogLoss
}

// Two models err mostly on the same records, so the difference of their scores is far more certain than either score.

// OneLabel reports whether all records have the same label, so that there is no AUC.
func (s *Score) OneLabel() bool { return s.Result.OneLabel() }

// AUCError is the standard error of the difference to the AUC of another model on the same records, by DeLong et al.
// It is NaN if a label has too few records. For a mean over tasks it is an upper bound.
func (s *Score) AUCError(other *Score) (bound float64) {
	for k, t := range s.Tasks {
		bound += float64(t.share * t.AUCError(other.Tasks[k]))
	}
	if len(s.Tasks) > 0 {
		return bound
	}
	if len(s.records) > 0 && s.records[0].Label < 0 {
		a, weights := s.ownAUCs()
		b, _ := other.ownAUCs()
		return math.Sqrt(pairedVariance(a, b, weights))
	}
	for label := range 2 {
		a, weights := s.placements(float32(label))
		b, _ := other.placements(float32(label))
		bound += pairedVariance(a, b, weights)
	}
	return math.Sqrt(bound)
}

// LogLossError is AUCError for the log loss.
func (s *Score) LogLossError(other *Score) float64 {
	return math.Sqrt(pairedVariance(s.Losses, other.Losses, s.Weights))
}

// EachTask returns the score of every task, or that of the only label.
func (s *Score) EachTask() []*Score {
	if len(s.Tasks) == 0 {
		return []*Score{s}
	}
	return s.Tasks
}

// comparedParts is how many parts of the records tell the standard error of a metric that has no formula for it.
const comparedParts = 64

// Compare returns a metric of one task, its difference to that of another model on the same records, and the standard error of
// the difference. What the task or the records do not define is 0.
func (s *Score) Compare(other *Score, task int, metric string) (value, difference, chance float64) {
	a, b := s.EachTask()[task], other.EachTask()[task]
	value, has := a.Result.Values[metric]
	switch {
	case metric == eval.AUC:
		value, difference, chance = a.AUC, a.AUC-b.AUC, a.AUCError(b)
	case metric == eval.LogLoss:
		value, difference, chance = a.LogLoss, a.LogLoss-b.LogLoss, a.LogLossError(b)
	case has:
		var own, others, weights []float64
		for i, parts := 0, min(comparedParts, len(s.Losses)); i < parts; i++ {
			if part := s.part(i, parts).Parts[task]; part.Samples > 0 {
				own, others, weights = append(own, part.Values[metric]), append(others, other.part(i, parts).Parts[task].Values[metric]), append(weights, part.Weight)
			}
		}
		difference, chance = value-b.Result.Values[metric], math.Sqrt(pairedVariance(own, others, weights))
	}
	defined := func(x float64) float64 {
		if x-x != 0 {
			return 0
		}
		return x
	}
	return defined(value), defined(difference), defined(chance)
}

// ownAUCs returns those of records that each have one. All classes get the same weight.
func (s *Score) ownAUCs() (aucs, weights []float64) {
	classes := map[float32]float64{}
	for _, r := range s.records {
		classes[r.Truth] += float64(r.Weight)
	}
	for _, r := range s.records {
		aucs, weights = append(aucs, float64(r.Score)), append(weights, float64(r.Weight)/classes[r.Truth])
	}
	return aucs, weights
}

// placements has, for each record with a label, the share of the other label's records that score lower.
func (s *Score) placements(label float32) (shares, weights []float64) {
	known := &s.placed[int(label)]
	if known.shares != nil {
		return known.shares, known.weights
	}
	others := slices.DeleteFunc(slices.Clone(s.records), func(r model.Record) bool { return r.Label == label })
	slices.SortFunc(others, func(a, b model.Record) int { return cmp.Compare(a.Score, b.Score) })
	before := make([]float64, len(others)+1)
	for i, r := range others {
		before[i+1] = before[i] + float64(r.Weight)
	}
	for _, r := range s.records {
		if r.Label == label {
			below := sort.Search(len(others), func(i int) bool { return others[i].Score >= r.Score })
			upTo := sort.Search(len(others), func(i int) bool { return others[i].Score > r.Score })
			shares, weights = append(shares, (before[below]+before[upTo])/(2*before[len(others)])), append(weights, float64(r.Weight))
		}
	}
	known.shares, known.weights = shares, weights
	return shares, weights
}

// pairedVariance is the variance of the difference between the weighted means of two measurements of the same records.
func pairedVariance(a, b, weights []float64) float64 {
	var sum, total, squares float64
	for i, w := range weights {
		sum, total = sum+float64(w*(a[i]-b[i])), total+w
	}
	for i, w := range weights {
		d := w * (a[i] - b[i] - sum/total)
		squares += float64(d * d)
	}
	n := float64(len(a))
	return squares / (total * (total - total/n))
}
