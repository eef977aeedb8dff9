package explain

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/analysis/internal/numbering"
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

// baseline is a logistic regression with one weight per key. Unknown keys have the first one, which stays 0.
type baseline struct {
	*linear.Regression
	feature       numbering.Keys
	keys, ones    linear.Features
	weights, bias []float32
}

func newBaseline(b *dataset.Batch) *baseline {
	l, codes := &baseline{}, make([]int32, len(b.Keys))
	for i, k := range b.Keys {
		codes[i] = 1 + l.feature.Add(k)
	}
	var positives, total float64
	starts, counts := make([]int32, b.N+1), make([]float32, b.N)
	for r, label := range b.Labels {
		positives, total, starts[r+1] = positives+float64(label), total+float64(b.Weight(r)), b.Offsets[(r+1)*b.Fields]
	}
	for r := range counts { // with a mean of 1, as the penalties expect
		counts[r] = float32(float64(b.Weight(r)) * float64(b.N) / max(total, 1e-30))
	}
	features := 1 + len(l.feature.All)
	l.keys, l.weights = linear.NewFeatures(features, codes, starts, b.Weights), make([]float32, features)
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
			if l.Move(l.ones, l.bias, 0)+l.Step(l.keys, l.weights, float32(p)) < settled*curvature {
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

// scorer returns a function that scores records with the weights of that moment.
func (l *baseline) scorer(b *dataset.Batch) func() eval.Result {
	codes := l.codesOf(nil, b)
	return func() eval.Result {
		all := &eval.Accumulator{}
		l.score(all, b, codes)
		return eval.Merge([]*eval.Accumulator{all})
	}
}

// scoreAll scores a sample once.
func (l *baseline) scoreAll(s *dataset.Sample) eval.Result {
	all := &eval.Accumulator{}
	var codes []int32
	for b := range s.Pieces() {
		codes = l.codesOf(codes, b)
		l.score(all, b, codes)
	}
	return eval.Merge([]*eval.Accumulator{all})
}

// codesOf returns the feature of each key, in the memory of codes.
func (l *baseline) codesOf(codes []int32, b *dataset.Batch) []int32 {
	codes = slices.Grow(codes[:0], len(b.Keys))[:len(b.Keys)]
	for i, k := range b.Keys {
		codes[i] = 1 + l.feature.Find(k)
	}
	return codes
}

func (l *baseline) score(to *eval.Accumulator, b *dataset.Batch, codes []int32) {
	for r, label := range b.Labels {
		z := float64(l.bias[0])
		for i := b.Offsets[r*b.Fields]; i < b.Offsets[(r+1)*b.Fields]; i++ {
			z += float64(l.weights[codes[i]] * b.Weights[i])
		}
		to.AddWeighted(float32(sigmoid(z)), label, b.Weight(r), nil)
	}
}
