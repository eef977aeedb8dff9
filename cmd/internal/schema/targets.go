package schema

import (
	"math"
	"slices"
)

// target is one output by which columns are judged: a binary label, a class against the others, or a number.
type target struct {
	of     *label
	number bool
	// y and weight are by record of the sample. A record without the label has the weight 0.
	y, weight []float32
	// mass is the sum of the weights.
	mass, mean, variance float64
}

// targetsMax bounds the targets of one label, and so the time. Further classes share them.
const targetsMax = 8

// targets returns those of a label, for some records.
func (l *label) targets(rows []int, weights []float64) (all []*target) {
	add := func(value func(text string) float64) {
		t := &target{of: l, number: l.regression(), y: make([]float32, len(rows)), weight: make([]float32, len(rows))}
		values := mapped(l.column, rows, value)
		for i, r := range rows {
			if l.has(r) {
				t.y[i], t.weight[i] = float32(values[i]), float32(weights[r])
			}
		}
		if t.normalize() {
			all = append(all, t)
		}
	}
	switch {
	case l.regression():
		low, high := l.bulk()
		add(func(t string) float64 { return (min(max(number(t), low), high) - low) / (high - low) })
	case l.multiclass():
		shared := map[string]int{}
		for i, class := range l.values() {
			shared[class] = i % targetsMax
		}
		for k := range min(len(shared), targetsMax) {
			if k > 0 || len(shared) > 2 { // of two classes, one says it all
				add(func(t string) float64 { return indicator(shared[t] == k) })
			}
		}
	default:
		positive := l.test()
		add(func(t string) float64 { return indicator(positive(t)) })
	}
	return all
}

func indicator(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// normalize scales the weights so that a weight of 1 is as much evidence as one unweighted record, which the tests of
// significance assume. It reports whether the target varies.
func (t *target) normalize() bool {
	var sum, squares, noise float64
	for i, w := range t.weight {
		t.mass, sum = t.mass+float64(w), sum+float64(float64(w)*float64(t.y[i]))
	}
	t.mean = sum / t.mass
	for i, w := range t.weight {
		off := float64(t.y[i]) - t.mean
		square := float64(float64(w) * off * off)
		squares, noise = squares+square, noise+float64(float64(w)*square)
	}
	t.variance, t.mass = squares/t.mass, t.mass*squares/noise
	for i := range t.weight {
		t.weight[i] *= float32(squares / noise)
	}
	return t.variance > 1e-12
}

// tally sums up a target over some records.
type tally struct {
	n                  int
	mass, sum, squares float64
}

func (a tally) mean() float64 { return a.sum / a.mass }

// noise estimates the variance of the mean.
func (a tally) noise() float64 {
	return (a.squares/a.mass - float64(a.mean()*a.mean())) / a.mass * float64(a.n) / float64(a.n-1)
}

// tallies returns one for each value.
func (t *target) tallies(c coded) []tally {
	all := make([]tally, c.values)
	for i, v := range c.codes {
		if a, w, y := &all[v], float64(t.weight[i]), float64(t.y[i]); w > 0 {
			a.n, a.mass, a.sum, a.squares = a.n+1, a.mass+w, a.sum+float64(w*y), a.squares+float64(w*y*y)
		}
	}
	return all
}

// dependsOn reports whether some target differs between a few groups, more than chance has it once in about a thousand times.
func (s *sample) dependsOn(groups coded) bool {
	return slices.ContainsFunc(s.targets, func(t *target) bool {
		chiSquare, free := 0.0, -1.0
		for _, a := range t.tallies(groups) {
			if off := a.mean() - t.mean; a.n > 0 {
				chiSquare, free = chiSquare+a.mass*off*off/t.variance, free+1
			}
		}
		return chiSquare > free+float64(3*math.Sqrt(2*free))+6
	})
}
