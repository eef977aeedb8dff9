package schema

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/linear"
)

// judgedRecords is how many held-out records are enough to choose a penalty.
const judgedRecords = 10_000

// lists has the codes of record r, which are below values, from starts[r] to starts[r+1].
type lists struct {
	codes, starts []int32
	values        int
	// weights has that of each code; nil: all are 1.
	weights []float32
}

func (l lists) features() linear.Features {
	return linear.NewFeatures(l.values, l.codes, l.starts, l.weights)
}

func (l lists) of(record int) []int32 { return l.codes[l.starts[record]:l.starts[record+1]] }

// first returns the first n different values of each record, without weights.
func (l lists) first(n int) lists {
	some := lists{starts: []int32{0}, codes: make([]int32, 0, min(len(l.codes), n*len(l.starts))), values: l.values}
	for r := range len(l.starts) - 1 {
		from := len(some.codes)
		for _, code := range l.of(r) {
			if own := some.codes[from:]; len(own) < n && !slices.Contains(own, code) {
				some.codes = append(some.codes, code)
			}
		}
		some.starts = append(some.starts, int32(len(some.codes)))
	}
	return some
}

// asLists gives each record a list of its one value.
func (a coded) asLists() lists {
	return lists{codes: a.codes, starts: inTurn(len(a.codes) + 1), values: a.values}
}

// with codes the combinations of each record's values in two lists.
func (l lists) with(other lists) lists {
	both := lists{starts: []int32{0}}
	pairs := make([]int, 0, len(l.codes))
	for r := range len(l.starts) - 1 {
		for _, a := range l.of(r) {
			for _, b := range other.of(r) {
				pairs = append(pairs, int(a)*other.values+int(b))
			}
		}
		both.starts = append(both.starts, int32(len(pairs)))
	}
	values := hashed(len(pairs), func(i int) int { return pairs[i] })
	both.codes, both.values = values.codes, values.values
	return both
}

// listStep is bestStep for a term with several values in a record. These overlap, so it has to be fitted.
func (m *additive) listStep(l lists) newtonStep {
	const penalty = 8
	features := l.features()
	var slope, bend float64
	for _, o := range m.outputs {
		for k := range folds {
			after := o.regression(k)
			after.Step(features, make([]float32, l.values), penalty)
			for i, r := range o.held {
				if step := after.Records[i].Logit - o.logits[i][k]; int(m.fold[i]) == k {
					slope += float64(r.residual * step)
					bend += float64(r.curvature * step * step)
				}
			}
		}
	}
	return newtonStep{slope: slope, bend: bend}
}

// bestPenalty halves the penalty of a new term while the held-out loss falls. Each fit goes on from the one before.
func (m *additive) bestPenalty(l lists) (best float32, gain float64) {
	const halvings = 12
	o, features := m.outputs[0], l.features()
	tried := min(folds, 1+judgedRecords*folds/len(m.fold))
	fits, weights := make([]*linear.Regression, tried), make([][]float32, tried)
	var before float64
	for i := range fits {
		fits[i], weights[i] = o.regression(folds-1-i), make([]float32, l.values) // the last period is predicted from most records
		before += o.heldLoss(fits[i], folds-1-i)
	}
	penalty := l.strongestPenalty()
	best = penalty
	for range halvings {
		gained := before
		for i, fit := range fits {
			fit.StepCentered(features, weights[i], penalty)
			gained -= o.heldLoss(fit, folds-1-i)
		}
		if gained <= gain+1 { // frequent values hardly feel a penalty, and would take it down to nothing
			break
		}
		best, gain = penalty, gained
		penalty /= 2
	}
	return best, gain * folds / float64(tried)
}

// strongestPenalty returns one at which the values of an average record are believed to move its logit by a quarter.
func (l lists) strongestPenalty() float32 {
	squares := float64(len(l.codes) - len(l.weights))
	for _, w := range l.weights {
		squares += float64(w * w)
	}
	records := len(slices.Compact(slices.Clone(l.starts))) - 1 // that have values
	return float32(16 * (squares + 1) / float64(records+1))
}

// heldLoss is the summed log loss of a regression on the records of a fold.
func (o *output) heldLoss(fit *linear.Regression, fold int) (loss float64) {
	for i, r := range fit.Records {
		if int(o.fold[i]) == fold {
			logit, label := float64(r.Logit), float64(o.target.Labels[i])
			softplus := max(logit, 0) + kernel.Ln(1+kernel.Exp64(-math.Abs(logit)))
			loss += float64(float64(o.target.Weights[i]) * (softplus - float64(label*logit)))
		}
	}
	return loss
}

// fitLists fits a term with several values in a record, and returns what it would add to their logits.
func (m *additive) fitLists(l lists, penalty float32) []byFold {
	const sweeps = 2
	o, features := m.outputs[0], l.features()
	var fits [folds]*linear.Regression
	each(folds, func(k int) {
		fits[k] = o.regression(k)
		weights := make([]float32, l.values)
		for range sweeps {
			fits[k].StepCentered(features, weights, penalty)
		}
	})
	added := make([]byFold, len(m.fold))
	for i := range added {
		for k, fit := range fits {
			added[i][k] = fit.Records[i].Logit - o.logits[i][k]
		}
	}
	return added
}

// shift adds to the logits of each record.
func (m *additive) shift(logits []byFold) { m.outputs[0].move(inTurn(len(logits)), logits) }

// inTurn returns the numbers below n.
func inTurn(n int) []int32 {
	all := make([]int32, n)
	for i := range all {
		all[i] = int32(i)
	}
	return all
}
