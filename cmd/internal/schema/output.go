package schema

import (
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/linear"
)

// byFold has a number for each regression of the cross-validation.
type byFold [folds]float32

// output predicts one target: by logistic regression, or a number by least squares. It has a regression for each fold, which is
// trained on the others. Their numbers lie side by side, so that one pass over the records serves them all.
type output struct {
	of     *label
	target linear.Target
	fold   []uint8
	// trains has, by the fold of a record, 1 for each regression that is trained on it and otherwise 0.
	trains [folds + 1]byFold

	// These three are by record. trained has zeros for the regressions that are not trained on it, and held is of the one that predicts it.
	logits  []byFold
	trained [][folds]derivatives
	held    []derivatives

	// settled is the gain below which a step is not worth a pass over the records.
	settled float64
}

// room is memory by value that the outputs of a model use in turn. New memory would cost more than the sums in it.
type room struct {
	trained, held [][folds]derivatives
	steps         []byFold
}

// zeroed returns n zeros in some memory, which grows if it must.
func zeroed[T any](memory *[]T, n int) []T {
	*memory = slices.Grow((*memory)[:0], n)[:n]
	clear(*memory)
	return *memory
}

// derivedAtOnce is how many records stay in the nearest cache between the passes over them.
const derivedAtOnce = 128

// newOutput starts from the same logit for all records.
func newOutput(of *label, t linear.Target, logit float32, m *additive) *output {
	n := len(t.Labels)
	o := &output{of: of, target: t, fold: m.fold, logits: make([]byFold, n), trained: make([][folds]derivatives, n), held: make([]derivatives, n)}
	for own := range o.trains {
		for k := range uint8(folds) {
			o.trains[own][k] = float32(indicator(m.trains(k, uint8(own))))
		}
	}
	o.move(make([]int32, n), []byFold{byFold(slices.Repeat([]float32{logit}, folds))})
	return o
}

// floatsOf returns the numbers of some rows.
func floatsOf[Row byFold | [folds]derivatives](rows []Row) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(rows))), uintptr(len(rows))*unsafe.Sizeof(rows[0])/4)
}

// sumTrained adds up, for each value and regression, the records that it is trained on. The next call with the same room replaces the result.
func (o *output) sumTrained(c coded, room *room) [][folds]derivatives {
	sums := zeroed(&room.trained, c.values)
	kernel.ScatterRows(floatsOf(sums), 2*folds, floatsOf(o.trained[:len(c.codes)]), 2*folds, c.codes)
	return sums
}

// sumHeld adds up the records that it predicts.
func (o *output) sumHeld(c coded, room *room) [][folds]derivatives {
	sums := zeroed(&room.held, c.values)
	fold, held := o.fold[:len(c.codes)], o.held[:len(c.codes)]
	for i, v := range c.codes {
		if k := fold[i]; k < folds {
			sums[v][k].add(held[i])
		}
	}
	return sums
}

// step is linear.Regression.Step for features of which each record has exactly one. It leaves weights that have settled.
func (o *output) step(codes []int32, weights []byFold, penalty float32, room *room) {
	steps := zeroed(&room.steps, len(weights))
	gain := 0.0
	sums := o.sumTrained(coded{codes, len(weights)}, room)
	for v := range sums {
		for k, sum := range &sums[v] {
			slope := sum.residual - float32(penalty*weights[v][k])
			step := slope / (sum.curvature + penalty)
			if step == step { // the sums of huge values overflow
				steps[v][k] = min(max(step, -1), 1)
				gain += float64(float32(steps[v][k] * slope / 2))
			}
		}
	}
	if gain/folds < o.settled {
		return
	}
	kernel.Add(floatsOf(weights), floatsOf(steps))
	o.move(codes, steps)
}

// move adds the step of its value to the logits of each record, and computes the derivatives.
func (o *output) move(codes []int32, steps []byFold) {
	eachRange(len(codes), func(lo, hi int) { o.moveRange(codes, steps, lo, hi) })
}

func (o *output) moveRange(codes []int32, steps []byFold, lo, hi int) {
	var piece [derivedAtOnce]byFold
	for ; lo < hi; lo += len(piece) {
		some := piece[:min(len(piece), hi-lo)]
		for i, v := range codes[lo:][:len(some)] {
			some[i] = steps[v]
		}
		logits := floatsOf(o.logits[lo:][:len(some)])
		kernel.Add(logits, floatsOf(some))
		if o.target.Squares {
			o.deriveSquares(lo, lo+len(some))
		} else {
			kernel.SigmoidSlice(floatsOf(some), logits)
			o.deriveLogistic(lo, some)
		}
	}
}

func (o *output) deriveSquares(lo, hi int) {
	for i := lo; i < hi; i++ {
		for k, logit := range &o.logits[i] {
			off := o.target.Labels[i] - float32(logit/4)
			w := o.target.Weights[i]
			if k == int(o.fold[i]) {
				o.held[i] = derivatives{w * off, w / 4}
			}
			w *= o.trains[o.fold[i]][k]
			o.trained[i][k] = derivatives{w * off, w / 4}
		}
	}
}

// deriveLogistic takes the predictions for the records from lo on. It is unrolled, because most of the time goes here.
func (o *output) deriveLogistic(lo int, predictions []byFold) {
	n := len(predictions)
	labels, weights, fold := o.target.Labels[lo:][:n], o.target.Weights[lo:][:n], o.fold[lo:][:n]
	trained, held := o.trained[lo:][:n], o.held[lo:][:n]
	for i := range predictions {
		p, y, w := &predictions[i], labels[i], weights[i]
		to, trains := &trained[i], &o.trains[fold[i]]
		held[i] = logistic(p[fold[i]%folds], y, w)
		to[0] = logistic(p[0], y, w*trains[0])
		to[1] = logistic(p[1], y, w*trains[1])
		to[2] = logistic(p[2], y, w*trains[2])
		to[3] = logistic(p[3], y, w*trains[3])
	}
}

func logistic(prediction, label, weight float32) derivatives {
	return derivatives{weight * (label - prediction), weight * prediction * (1 - prediction)}
}

// regression returns a copy of the one that predicts a fold.
func (o *output) regression(k int) *linear.Regression {
	r := linear.New(o.target, 0, func(i int) bool { return o.trains[o.fold[i]][k] == 0 })
	for i := range r.Records {
		of := &r.Records[i]
		of.Logit = o.logits[i][k]
		of.Residual = o.trained[i][k].residual
		of.Curvature = o.trained[i][k].curvature
	}
	return r
}
