package draft

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
)

// coded has a number below values for every record of the sample: its category, bin or combination.
type coded struct {
	codes  []int32
	values int
}

func codedBy[T comparable](n int, value func(i int) T) coded {
	c, known := coded{codes: make([]int32, n)}, map[T]int32{}
	for i := range n {
		v := value(i)
		code, ok := known[v]
		if !ok {
			code = int32(len(known))
			known[v] = code
		}
		c.codes[i] = code
	}
	c.values = len(known)
	return c
}

func categories(texts []string) coded {
	return codedBy(len(texts), func(i int) string { return texts[i] })
}

// binned cuts numbers into bins as a cross does that has so many: by merging those of the field.
func binned(numbers []float64, edges []float32, bins int) coded {
	return codedBy(len(numbers), func(i int) int {
		if math.IsNaN(numbers[i]) {
			return -1
		}
		at, found := slices.BinarySearch(edges, float32(numbers[i]))
		if !found {
			at = max(0, at-1)
		}
		return at * min(bins, len(edges)) / len(edges)
	})
}

// with codes the combinations of two values.
func (a coded) with(b coded) coded {
	n := len(a.codes)
	pair := func(i int) int { return int(a.codes[i])*b.values + int(b.codes[i]) }
	if a.values*b.values > 16*n {
		return codedBy(n, pair)
	}
	c, known := coded{codes: make([]int32, n)}, make([]int32, a.values*b.values) // much faster than a map
	for i := range n {
		code := &known[pair(i)]
		if *code == 0 {
			c.values++
			*code = int32(c.values)
		}
		c.codes[i] = *code - 1
	}
	return c
}

// folds is the number of parts of the sample in the cross-validation.
const folds = 4

// perFold has one number for each fold: that of the model which does not train on the fold.
type perFold [folds]float32

// additive is a cross-validated logistic regression with one weight per value of each term, and an L2 penalty for each
// term. It is fitted one term at a time, so trying another term takes one pass over the sample.
type additive struct {
	labels []bool
	fold   []uint8
	terms  []*term
	// constant is the summed log loss of the base rate.
	constant float64
	// By record: the logit, the label minus the prediction, and the curvature of the loss.
	logit, residual, curvature []perFold
}

type term struct {
	coded
	penalty float32
	weights []perFold
}

// penalties are tried for every term. Each is the inverse of the variance that its weights are believed to have.
var penalties = [...]float32{1, 4, 16, 64}

// newAdditive starts from the base rate. fold has that of each record.
func newAdditive(labels []bool, fold []uint8) *additive {
	n := len(labels)
	m := &additive{labels: labels, fold: fold, logit: make([]perFold, n), residual: make([]perFold, n), curvature: make([]perFold, n)}
	positives := 0.5
	for _, positive := range labels {
		if positive {
			positives++
		}
	}
	m.constant = float64(n) * eval.BaseLogLoss(positives/float64(n+1))
	base := float32(kernel.Ln(positives / (float64(n+1) - positives)))
	m.shift(func(int) perFold { return perFold{base, base, base, base} })
	return m
}

// shift adds to the logits of all records.
func (m *additive) shift(by func(record int) perFold) {
	for i, positive := range m.labels {
		for k, step := range by(i) {
			m.logit[i][k] += step
			p := kernel.Sigmoid(m.logit[i][k])
			if m.residual[i][k], m.curvature[i][k] = -p, p*(1-p); positive {
				m.residual[i][k]++
			}
		}
	}
}

// sums adds up the residuals and curvatures of each value, over the records that each model trains on.
func (m *additive) sums(c coded) (residual, curvature []perFold) {
	residual, curvature = make([]perFold, c.values), make([]perFold, c.values)
	for i, v := range c.codes {
		for k := range uint8(folds) {
			if k != m.fold[i] {
				residual[v][k] += m.residual[i][k]
				curvature[v][k] += m.curvature[i][k]
			}
		}
	}
	return residual, curvature
}

// gain estimates by how much a new term would lower the summed log loss of held-out records, with its best penalty.
func (m *additive) gain(c coded) (gain float64, penalty float32) {
	residual, curvature := m.sums(c)
	var slope, bend [len(penalties)]float64 // of the loss along a Newton step
	for i, v := range c.codes {
		k := m.fold[i]
		for j, l2 := range penalties {
			step := residual[v][k] / (curvature[v][k] + l2)
			slope[j] += float64(m.residual[i][k] * step)
			bend[j] += float64(m.curvature[i][k] * step * step)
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

// add makes a term part of the model; it has no effect until it is fitted.
func (m *additive) add(c coded, penalty float32) *term {
	t := &term{c, penalty, make([]perFold, c.values)}
	m.terms = append(m.terms, t)
	return t
}

// fit makes one bounded Newton step for the weights of a term.
func (m *additive) fit(t *term) {
	steps, curvature := m.sums(t.coded)
	for v := range steps {
		for k := range folds {
			step := (steps[v][k] - float32(t.penalty*t.weights[v][k])) / (curvature[v][k] + t.penalty)
			steps[v][k] = min(max(step, -1), 1)
			t.weights[v][k] += steps[v][k]
		}
	}
	m.shift(func(record int) perFold { return steps[t.codes[record]] })
}

// keep adds and fits a term.
func (m *additive) keep(c coded, penalty float32) {
	t := m.add(c, penalty)
	m.fit(t)
	m.fit(t)
}
