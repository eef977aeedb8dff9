package explain

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/linear"
	"github.com/fathom-train/fathom/worker/dataset"
)

// penalties are the factors of half the sum of the squared weights that are tried in turn, beside the sum of the records' losses.
var penalties = []float64{300, 30, 10, 3, 1, 0.3, 0.1}

const (
	// usualPenalty is taken where no validation split can choose one.
	usualPenalty = 3
	// A penalty gets at most so many steps, and no more after one whose gain is below settled times the curvature of all records.
	stepsMax, settled = 16, 1e-3
)

// baseline is a logistic regression with one weight per key.
type baseline struct {
	*linear.Regression
	feature       map[shard.Key]int32
	keys, ones    linear.Features
	weights, bias []float32
}

func newBaseline(b *dataset.Batch) *baseline {
	l, codes := &baseline{feature: map[shard.Key]int32{}}, make([]int32, len(b.Keys))
	for i, k := range b.Keys {
		f, ok := l.feature[k]
		if !ok {
			f = int32(len(l.feature))
			l.feature[k] = f
		}
		codes[i] = f
	}
	var positives, total float64
	starts, counts := make([]int32, b.N+1), make([]float32, b.N)
	for r, label := range b.Labels {
		positives, total, starts[r+1] = positives+float64(label), total+float64(b.Weight(r)), b.Offsets[(r+1)*b.Fields]
	}
	for r := range counts { // with a mean of 1, as the penalties expect
		counts[r] = float32(float64(b.Weight(r)) * float64(b.N) / max(total, 1e-30))
	}
	l.keys, l.weights = linear.NewFeatures(len(l.feature), codes, starts, b.Weights), make([]float32, len(l.feature))
	l.ones, l.bias = linear.NewFeatures(1, make([]int32, b.N), nil, nil), []float32{float32(kernel.Ln(positives / (float64(b.N) - positives)))}
	l.Regression = linear.New(linear.Target{Labels: b.Labels, Weights: counts}, l.bias[0], nil)
	return l
}

// fit lowers the penalty for as long as that lowers the loss of the validation records, which may be nil. It returns the one that it keeps.
func (l *baseline) fit(ctx context.Context, valid func() eval.Result) (penalty float64, err error) {
	var weights, bias []float32
	least := math.Inf(1)
	for _, p := range penalties {
		if valid == nil && p < usualPenalty {
			break
		}
		for range stepsMax {
			if err := context.Cause(ctx); err != nil {
				return 0, err
			}
			curvature := 0.0
			for _, r := range l.Records {
				curvature += float64(r.Curvature)
			}
			if l.Step(l.ones, l.bias, 0)+l.Step(l.keys, l.weights, float32(p)) < settled*curvature {
				break
			}
		}
		if valid != nil {
			loss := valid().LogLoss
			if loss >= least {
				break
			}
			least = loss
		}
		weights, bias, penalty = append(weights[:0], l.weights...), slices.Clone(l.bias), p
	}
	l.weights, l.bias = weights, bias
	return penalty, nil
}

func sigmoid(z float64) float64 { return 1 / (1 + kernel.Exp64(-min(max(z, -30), 30))) }

// scorer returns a function that scores records with the weights of that moment. It sets the values of unknown keys to 0.
func (l *baseline) scorer(b *dataset.Batch) func() eval.Result {
	codes := make([]int32, len(b.Keys))
	for i, k := range b.Keys {
		f, known := l.feature[k]
		if codes[i] = f; !known {
			b.Weights[i] = 0
		}
	}
	return func() eval.Result {
		all := &eval.Accumulator{}
		for r, label := range b.Labels {
			z := float64(l.bias[0])
			for i := b.Offsets[r*b.Fields]; i < b.Offsets[(r+1)*b.Fields]; i++ {
				z += float64(l.weights[codes[i]] * b.Weights[i])
			}
			all.AddWeighted(float32(sigmoid(z)), label, b.Weight(r), nil)
		}
		return eval.Merge([]*eval.Accumulator{all})
	}
}
