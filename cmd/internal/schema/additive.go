package schema

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/linear"
)

// folds is the number of parts of the sample in the cross-validation.
const folds = 4

// settledShare is the share of the constant's loss that a step must gain. It is far below what another field must.
const settledShare = gainShare / 50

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
	room     *room
}

type term struct {
	codes   []int32
	penalty float32
	weights [][]byFold // by output
}

// penalties are tried for every term. Each is the inverse of the variance that its weights are believed to have.
var penalties = [...]float32{1, 4, 16, 64}

// newAdditive starts from the mean of each target. fold has that of each record.
func newAdditive(targets []*target, fold []uint8) *additive {
	m, losses := &additive{fold: fold, forward: slices.Contains(fold, folds), room: new(room)}, map[*label]float64{}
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
		m.outputs = append(m.outputs, newOutput(t.of, linear.Target{Labels: y, Weights: t.weight, Squares: t.number}, base, m))
		losses[t.of] += float64(t.mass * loss)
	}
	m.constant = slices.Min(slices.Collect(maps.Values(losses)))
	for _, o := range m.outputs {
		o.settled = settledShare * m.constant / float64(len(m.outputs))
	}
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

func (d *derivatives) add(more derivatives) {
	d.residual += more.residual
	d.curvature += more.curvature
}

// newtonStep has the slope and the curvature of the held-out log likelihood, along the first step for the weights of a new term.
type newtonStep struct {
	slope, bend float64
	penalty     int // in penalties
}

func (s newtonStep) gain() float64 { return newtonGain(s.slope, s.bend) }

// along returns the step of a new term with each penalty.
func (m *additive) along(c coded) (steps [len(penalties)]newtonStep) {
	for _, o := range m.outputs {
		trained, held := o.sumTrained(c, m.room), o.sumHeld(c, m.room)
		for v := range held {
			for k, h := range &held[v] {
				for j := 0; j < len(penalties) && h.residual != 0; j++ {
					step := trained[v][k].residual / (trained[v][k].curvature + penalties[j])
					steps[j].slope += float64(h.residual * step)
					steps[j].bend += float64(h.curvature * step * step)
				}
			}
		}
	}
	for j := range steps {
		steps[j].penalty = j
	}
	return steps
}

// bestStep returns the step of a new term that gains most.
func (m *additive) bestStep(c coded) newtonStep {
	steps := m.along(c)
	return slices.MaxFunc(steps[:], func(a, b newtonStep) int { return cmp.Compare(a.gain(), b.gain()) })
}

// gain estimates by how much a new term would lower the summed loss of held-out records, with its best penalty.
func (m *additive) gain(c coded) (gain float64, penalty float32) {
	best := m.bestStep(c)
	if !(best.gain() > 0) {
		return 0, 0
	}
	return best.gain(), penalties[best.penalty]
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
	return &additive{fold: m.fold, forward: m.forward, room: m.room, outputs: slices.DeleteFunc(slices.Clone(m.outputs), func(o *output) bool { return o.of != l })}
}

// apart returns the model with a room of its own, so that another thread can ask for gains.
func (m *additive) apart() *additive {
	return &additive{fold: m.fold, forward: m.forward, room: new(room), outputs: m.outputs}
}

// add makes a term part of the model; it has no effect until it is fitted.
func (m *additive) add(c coded, penalty float32) *term {
	t := &term{codes: c.codes, penalty: penalty}
	for range m.outputs {
		t.weights = append(t.weights, make([]byFold, c.values))
	}
	m.terms = append(m.terms, t)
	return t
}

// fit makes one bounded Newton step for the weights of a term.
func (m *additive) fit(t *term) {
	for i, o := range m.outputs {
		o.step(t.codes, t.weights[i], t.penalty, m.room)
	}
}

// fitAll fits all terms in turn, several times.
func (m *additive) fitAll() {
	const rounds = 4
	for range rounds {
		for _, t := range m.terms {
			m.fit(t)
		}
	}
}

// keep adds and fits a term.
func (m *additive) keep(c coded, penalty float32) {
	t := m.add(c, penalty)
	m.fit(t)
	m.fit(t)
}
