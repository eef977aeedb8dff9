package explain

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/linear"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
	"github.com/fathom-train/fathom/worker/internal/numbering"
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
	// whole says that it is trained on all records of the split.
	whole bool
}

func newBaseline(b *dataset.Batch) *baseline {
	l, codes := &baseline{}, huge.Make[int32](len(b.Keys))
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
func (l *baseline) fit(ctx context.Context, valid func() (eval.Result, error)) (penalty float64, err error) {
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
			found, err := valid()
			if err != nil {
				return 0, err
			}
			if found.LogLoss >= least {
				break
			}
			least = found.LogLoss
		}
		weights, bias, penalty = append(weights[:0], l.weights...), slices.Clone(l.bias), p
	}
	l.weights, l.bias = weights, bias
	return penalty, nil
}

func sigmoid(z float64) float64 { return 1 / (1 + kernel.Exp64(-min(max(z, -30), 30))) }

// The baseline scores so many records at a time, which stay in a near cache, on up to so many threads.
const codedRows, codedThreads = 512, 32

// coded is some records with the feature of each key.
type coded struct {
	*dataset.Batch
	codes []int32
}

// code sets c to a batch, in the memory of its codes.
func (l *baseline) code(c *coded, b *dataset.Batch) {
	c.Batch = b
	c.codes = slices.Grow(c.codes[:0], len(c.Keys))[:len(c.Keys)]
	for i, k := range c.Keys {
		c.codes[i] = 1 + l.feature.Find(k)
	}
}

// scorer returns a function that scores some records of a sample with the weights of that moment.
func (l *baseline) scorer(ctx context.Context, s *dataset.Sample, rows []int) func() (eval.Result, error) {
	pieces := slices.Collect(slices.Chunk(rows, codedRows))
	kept := make([]coded, len(pieces))
	return func() (eval.Result, error) {
		return l.measure(ctx, len(pieces), func(i int, c *coded) {
			if kept[i].Batch == nil {
				l.code(&kept[i], s.Batch(pieces[i]))
			}
			*c = kept[i]
		})
	}
}

// scoreAll scores a sample once.
func (l *baseline) scoreAll(ctx context.Context, s *dataset.Sample) (eval.Result, error) {
	pieces := slices.Collect(slices.Chunk(numbering.UpTo(len(s.Labels())), codedRows))
	return l.measure(ctx, len(pieces), func(i int, c *coded) { l.code(c, s.Mixed(c.Batch, pieces[i], nil, "")) })
}

// measure gets and scores n pieces side by side.
func (l *baseline) measure(ctx context.Context, n int, piece func(i int, c *coded)) (eval.Result, error) {
	type scored struct {
		coded
		predictions []float32
	}
	all := &eval.Accumulator{}
	err := parallel.InOrder(ctx, n, parallel.Cores(codedThreads), func(_ context.Context, _, i int, p *scored) error {
		piece(i, &p.coded)
		p.predictions = l.predict(p.predictions[:0], p.coded)
		return nil
	}, func(_ int, p *scored) error {
		for r, label := range p.Labels {
			all.AddWeighted(p.predictions[r], label, p.Weight(r), nil)
		}
		return nil
	})
	return eval.Merge([]*eval.Accumulator{all}), err
}

// predict appends the probability of each record.
func (l *baseline) predict(to []float32, b coded) []float32 {
	for r := range b.N {
		z := float64(l.bias[0])
		lo, hi := b.Offsets[r*b.Fields], b.Offsets[(r+1)*b.Fields]
		values := b.Weights[lo:hi]
		for i, code := range b.codes[lo:hi] {
			z += float64(l.weights[code] * values[i])
		}
		to = append(to, float32(sigmoid(z)))
	}
	return to
}
