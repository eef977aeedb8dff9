package optim

// A gap is the steps that a row has missed. With every_row each of them is an update with a gradient of zero. That update
// is not linear, so no formula gives its exact result, but determinism asks only that a row be a function of its stored
// state and the step. Version 2 uses the result of a linear model of the gap:
//
//   - The momentum runs out, at the learning rate and the second moment of the first steps.
//   - Weight decay shrinks the weights, at the learning rate and the second moment of the middle step.
//   - The moments and the average of the weights decay, and take in what the shrinking weights contribute.
//
// Crossing a gap in two parts gives other bits than crossing it at once, so a row that has only been read is never stored.

// MeanRate returns the mean Step.Rate of the steps after last, up to and including to. Its answers must never change.
type MeanRate func(last, to uint64) float32

// gapFactors are what crossing a gap needs to know of its steps. The vector code has them as gapLanes.
type gapFactors [gapFactorCount]float32

// The places in gapFactors.
const (
	// gapEarly turns the stored second moment into the corrected one of the first steps.
	gapEarly = iota
	// gapDrift is how many first moments the weights move by, times the learning rate.
	gapDrift
	// The corrected second moment of the middle step is gapMiddle of the stored one, and gapMiddleRest of the squared penalty.
	gapMiddle
	gapMiddleRest
	// gapRate is the learning rate of the middle step.
	gapRate
	// gapSteps is for how many steps the weights shrink.
	gapSteps
	// These shares of the two moments and of the average stay. Each is followed by one minus itself.
	gapFirst
	gapFirstRest
	gapSecond
	gapSecondRest
	gapAverage
	gapAverageRest
	gapFactorCount
)

// noGap leaves a row as it is.
var noGap = gapFactors{gapFirst: 1, gapSecond: 1, gapAverage: 1}

// timetable computes the factors that depend on the steps and not on the row. Columns that differ only in their weight
// decay share one.
type timetable struct {
	c             Config
	first, second powers
	averaging     averaging
}

func newTimetable(c Config) *timetable {
	t := &timetable{c: c, averaging: averaging{period: uint64(c.AverageSteps), stops: uint64(max(c.AverageStops, 1))}}
	t.first.fill(c.Beta1)
	t.second.fill(c.Beta2)
	return t
}

// swapped reports whether the average stands in the place of the weights after a step.
func (t *timetable) swapped(step uint64) bool {
	return t.averaging.period > 0 && step > 0 && t.averaging.stopsAt(step)
}

// rate is the learning rate of a step with a Step.Rate.
func (t *timetable) rate(step uint64, factor float32) float32 {
	return float32(float32(t.c.LearningRate*factor) * t.c.factor(step))
}

// gap returns the factors of the steps after last, up to and including to.
func (t *timetable) gap(last, to uint64, factor MeanRate) gapFactors {
	if last >= to {
		return noGap
	}
	beta1, steps := float64(t.c.Beta1), to-last
	middle := (steps + 1) / 2
	early := min(middle, uint64(1/(1-beta1))) // the mean age of what is left of the momentum
	first, second, average := t.first.to(steps), t.second.to(steps), averageKept(last, to)
	runOut := float64(beta1*(1-first)) / (1 - beta1) // the sum of beta1^k over the gap
	shrinking := float64(steps)
	if t.c.couples() { // the penalty has to pass through the momentum
		shrinking -= runOut
	}
	correct2 := 1 / (1 - t.second.to(last+middle))
	return gapFactors{
		gapEarly:       float32(t.second.to(early) / (1 - t.second.to(last+early))),
		gapDrift:       t.rate(last+early, factor(last, last+early)) * float32(runOut/(1-t.first.to(last+early))),
		gapMiddle:      float32(t.second.to(middle) * correct2),
		gapMiddleRest:  float32((1 - t.second.to(middle)) * correct2),
		gapRate:        t.rate(last+middle, factor(last, to)),
		gapSteps:       float32(shrinking),
		gapFirst:       float32(first),
		gapFirstRest:   float32(1 - first),
		gapSecond:      float32(second),
		gapSecondRest:  float32(1 - second),
		gapAverage:     float32(average),
		gapAverageRest: float32(1 - average),
	}
}

// averageKept is the share of the average after step last that is still in it after step to. With the third power, the
// average remembers about the last third of the steps, and the shares of consecutive steps multiply to that of their gap.
func averageKept(last, to uint64) float64 {
	r := float64(last) / float64(to)
	return float64(float64(r*r) * r)
}

// powers has the powers of a decay rate in two small tables.
type powers struct {
	base      float64
	low, high [powersKept]float64
}

const powersKept = 64

// leastPower is the power below which nothing is left of a moment. Smaller ones would make subnormal products.
const leastPower = 0x1p-24

func (p *powers) fill(base float32) {
	p.base = float64(base)
	for i := range uint64(powersKept) {
		p.low[i], p.high[i] = power(p.base, i), power(p.base, i*powersKept)
	}
}

// to returns the power n.
func (p *powers) to(n uint64) float64 {
	var x float64
	if n < powersKept*powersKept {
		x = float64(p.low[n%powersKept] * p.high[n/powersKept])
	} else if p.high[powersKept-1] >= leastPower {
		x = power(p.base, n)
	}
	if x < leastPower {
		return 0
	}
	return x
}
