package draft

import (
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
)

// folds is the number of parts of the sample in the cross-validation.
const folds = 4

// perFold has one number for each fold: that of the model which does not train on the fold.
type perFold [folds]float32

// additive is a cross-validated linear model with one weight per target and value of each term, and an L2 penalty for each
// term. It is fitted one term at a time, so trying another term takes one pass over the sample.
type additive struct {
	fold    []uint8
	outputs []*output
	terms   []*term
	// constant is the summed loss of a constant prediction, for the label where that is least.
	constant float64
}

// output predicts one target: by logistic regression, or a number by least squares.
type output struct {
	*target
	// By record: the logit, and the weighted slope and curvature of the log likelihood.
	logit, residual, curvature []perFold
}

type term struct {
	coded
	penalty float32
	weights [][]perFold // by output and value
}

// penalties are tried for every term. Each is the inverse of the variance that its weights are believed to have.
var penalties = [...]float32{1, 4, 16, 64}

// newAdditive starts from the mean of each target. fold has that of each record.
func newAdditive(targets []*target, fold []uint8) *additive {
	n, m, losses := len(fold), &additive{fold: fold}, map[*label]float64{}
	for _, t := range targets {
		o := &output{t, make([]perFold, n), make([]perFold, n), make([]perFold, n)}
		base, loss := float32(0), 0.5
		if rate := (float64(t.mean*t.mass) + 0.5) / (t.mass + 1); !t.number {
			base, loss = float32(kernel.Ln(rate/(1-rate))), eval.BaseLogLoss(rate)
		}
		o.shift(make([]int32, n), []perFold{{base, base, base, base}})
		m.outputs = append(m.outputs, o)
		losses[t.of] += float64(t.mass * loss)
	}
	m.constant = slices.Min(slices.Collect(maps.Values(losses)))
	return m
}

// shift adds the step of its value to the logits of each record.
func (o *output) shift(codes []int32, steps []perFold) {
	const chunk = 256
	var p [chunk * folds]float32
	// A number is scaled to the variance of a fair coin, and its prediction has the slope of the sigmoid at 0. The same
	// penalties then suit both kinds.
	mean, scale := float32(o.mean), float32(0.5/math.Sqrt(o.variance))
	for from := 0; from < len(codes); from += chunk {
		part := codes[from:min(from+chunk, len(codes))]
		for j, v := range part {
			logit := &o.logit[from+j]
			for k, step := range &steps[v] {
				logit[k] += step
				p[j*folds+k] = logit[k]
			}
		}
		if !o.number {
			kernel.SigmoidSlice(p[:], p[:])
		}
		for j := range part {
			y, w, residual, curvature := o.y[from+j], o.weight[from+j], &o.residual[from+j], &o.curvature[from+j]
			for k, p := range p[j*folds:][:folds] {
				if o.number {
					residual[k], curvature[k] = w*(float32(scale*(y-mean))-float32(p/4)), w/4
				} else {
					residual[k], curvature[k] = w*(y-p), w*p*(1-p)
				}
			}
		}
	}
}

// trains has, for a record of each fold, a 1 for the models that train on it.
var trains = [folds]perFold{{0, 1, 1, 1}, {1, 0, 1, 1}, {1, 1, 0, 1}, {1, 1, 1, 0}}

// sums adds up the residuals and curvatures of each value, over the records that each model trains on.
func (m *additive) sums(o *output, c coded) (residual, curvature []perFold) {
	residual, curvature = make([]perFold, c.values), make([]perFold, c.values)
	for i, v := range c.codes {
		residual[v].add(&o.residual[i], &trains[m.fold[i]])
		curvature[v].add(&o.curvature[i], &trains[m.fold[i]])
	}
	return residual, curvature
}

func (sum *perFold) add(x, times *perFold) {
	sum[0] += float32(x[0] * times[0])
	sum[1] += float32(x[1] * times[1])
	sum[2] += float32(x[2] * times[2])
	sum[3] += float32(x[3] * times[3])
}

// gain estimates by how much a new term would lower the summed loss of held-out records, with its best penalty.
func (m *additive) gain(c coded) (gain float64, penalty float32) {
	var slope, bend [len(penalties)]float64 // of the loss along a Newton step
	for _, o := range m.outputs {
		residual, curvature := m.sums(o, c)
		held := make([][folds]struct{ residual, curvature float32 }, c.values)
		for i, v := range c.codes {
			k := m.fold[i]
			held[v][k].residual += o.residual[i][k]
			held[v][k].curvature += o.curvature[i][k]
		}
		for v := range held {
			for k, h := range &held[v] {
				for j := 0; j < len(penalties) && h.residual != 0; j++ {
					step := residual[v][k] / (curvature[v][k] + penalties[j])
					slope[j] += float64(h.residual * step)
					bend[j] += float64(h.curvature * step * step)
				}
			}
		}
	}
	for j, l2 := range penalties {
		length := min(1, slope[j]/bend[j])
		if g := length * (slope[j] - float64(length*bend[j]/2)); slope[j] > 0 && g > gain {
			gain, penalty = g, l2
		}
	}
	return gain, penalty
}

// only returns the part of the model that predicts one label, to ask for gains.
func (m *additive) only(l *label) *additive {
	return &additive{fold: m.fold, outputs: slices.DeleteFunc(slices.Clone(m.outputs), func(o *output) bool { return o.of != l })}
}

// add makes a term part of the model; it has no effect until it is fitted.
func (m *additive) add(c coded, penalty float32) *term {
	t := &term{coded: c, penalty: penalty}
	for range m.outputs {
		t.weights = append(t.weights, make([]perFold, c.values))
	}
	m.terms = append(m.terms, t)
	return t
}

// fit makes one bounded Newton step for the weights of a term.
func (m *additive) fit(t *term) {
	for i, o := range m.outputs {
		steps, curvature := m.sums(o, t.coded)
		for v := range steps {
			for k := range folds {
				step := (steps[v][k] - float32(t.penalty*t.weights[i][v][k])) / (curvature[v][k] + t.penalty)
				steps[v][k] = min(max(step, -1), 1)
				t.weights[i][v][k] += steps[v][k]
			}
		}
		o.shift(t.codes, steps)
	}
}

// keep adds and fits a term.
func (m *additive) keep(c coded, penalty float32) {
	t := m.add(c, penalty)
	m.fit(t)
	m.fit(t)
}
