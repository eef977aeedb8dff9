package draft

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/analysis/linear"
)

// folds is the number of parts of the sample in the cross-validation.
const folds = 4

// additive is a cross-validated linear model with one weight per target and value of each term, and an L2 penalty for each
// term. It is fitted one term at a time, so trying another term takes one pass over the sample.
type additive struct {
	fold []uint8
	// forward says that the folds are periods, and that each is predicted from the earlier ones alone. The records before the
	// first have the number folds.
	forward bool
	outputs []*output
	terms   []*term
	// constant is the summed loss of a constant prediction, for the label where that is least.
	constant float64
}

// output predicts one target: by logistic regression, or a number by least squares.
type output struct {
	of *label
	// without has, for each fold, the regression on the other folds.
	without [folds]*linear.Regression
}

type term struct {
	codes   []int32
	penalty float32
	weights [][]float32 // by output and fold
}

// penalties are tried for every term. Each is the inverse of the variance that its weights are believed to have.
var penalties = [...]float32{1, 4, 16, 64}

// newAdditive starts from the mean of each target. fold has that of each record.
func newAdditive(targets []*target, fold []uint8) *additive {
	m, losses := &additive{fold: fold, forward: slices.Contains(fold, folds)}, map[*label]float64{}
	for _, t := range targets {
		y, base, loss := t.y, float32(0), 0.5
		if t.number { // with the variance of a fair coin, the same penalties suit both kinds
			y = make([]float32, len(t.y))
			for i := range y {
				y[i] = float32(0.5/math.Sqrt(t.variance)) * (t.y[i] - float32(t.mean))
			}
		} else {
			rate := (float64(t.mean*t.mass) + 0.5) / (t.mass + 1)
			base, loss = float32(kernel.Ln(rate/(1-rate))), eval.BaseLogLoss(rate)
		}
		o := &output{of: t.of}
		for k := range uint8(folds) {
			o.without[k] = linear.New(linear.Target{Labels: y, Weights: t.weight, Squares: t.number}, base, func(i int) bool { return !m.trains(k, fold[i]) })
		}
		m.outputs = append(m.outputs, o)
		losses[t.of] += float64(t.mass * loss)
	}
	m.constant = slices.Min(slices.Collect(maps.Values(losses)))
	return m
}

// trains reports whether the regression that predicts a fold is trained on the records of another.
func (m *additive) trains(predicted, other uint8) bool {
	if m.forward {
		return other < predicted || other == folds
	}
	return other != predicted
}

// derivatives are those of the log likelihood of some records.
type derivatives struct{ residual, curvature float32 }

func (d *derivatives) add(r *linear.Record) {
	d.residual, d.curvature = d.residual+r.Residual, d.curvature+r.Curvature
}

// gain estimates by how much a new term would lower the summed loss of held-out records, with its best penalty.
func (m *additive) gain(c coded) (gain float64, penalty float32) {
	var slope, bend [len(penalties)]float64 // of the loss along a Newton step
	for _, o := range m.outputs {
		trained, held := make([][folds]derivatives, c.values), make([][folds]derivatives, c.values)
		records := [folds][]linear.Record{o.without[0].Records, o.without[1].Records, o.without[2].Records, o.without[3].Records}
		for i, v := range c.codes { // unrolled, because most of the time goes here
			k, sums := m.fold[i]%folds, &trained[v]
			if m.forward {
				for k := range uint8(folds) {
					if k == m.fold[i] {
						held[v][k].add(&records[k][i])
					} else if m.trains(k, m.fold[i]) {
						sums[k].add(&records[k][i])
					}
				}
				continue
			}
			held[v][k].add(&records[k][i])
			sums[k^1].add(&records[k^1][i])
			sums[k^2].add(&records[k^2][i])
			sums[k^3].add(&records[k^3][i])
		}
		for v := range held {
			for k, h := range &held[v] {
				for j := 0; j < len(penalties) && h.residual != 0; j++ {
					step := trained[v][k].residual / (trained[v][k].curvature + penalties[j])
					slope[j] += float64(h.residual * step)
					bend[j] += float64(h.curvature * step * step)
				}
			}
		}
	}
	for j, l2 := range penalties {
		if g := newtonGain(slope[j], bend[j]); g > gain {
			gain, penalty = g, l2
		}
	}
	return gain, penalty
}

// newtonGain is by how much a loss falls along a step, or along the best part of it.
func newtonGain(slope, bend float64) float64 {
	if slope <= 0 {
		return 0
	}
	length := min(1, slope/bend)
	return length * (slope - float64(length*bend/2))
}

// only returns the part of the model that predicts one label, to ask for gains.
func (m *additive) only(l *label) *additive {
	return &additive{fold: m.fold, forward: m.forward, outputs: slices.DeleteFunc(slices.Clone(m.outputs), func(o *output) bool { return o.of != l })}
}

// add makes a term part of the model; it has no effect until it is fitted.
func (m *additive) add(c coded, penalty float32) *term {
	t := &term{codes: c.codes, penalty: penalty}
	for range len(m.outputs) * folds {
		t.weights = append(t.weights, make([]float32, c.values))
	}
	m.terms = append(m.terms, t)
	return t
}

// fit makes one bounded Newton step for the weights of a term.
func (m *additive) fit(t *term) {
	var all sync.WaitGroup
	for k := range folds {
		all.Go(func() {
			for i, o := range m.outputs {
				o.without[k].StepCategories(t.codes, t.weights[i*folds+k], t.penalty)
			}
		})
	}
	all.Wait()
}

// keep adds and fits a term.
func (m *additive) keep(c coded, penalty float32) {
	t := m.add(c, penalty)
	m.fit(t)
	m.fit(t)
}
