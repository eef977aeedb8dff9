package optim

import (
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
)

// The kernels of Rows. They work on a block of rows that has been transposed, so that each row has one place in every
// vector. Rows of any width then fill the vectors, and a row's norms take no work across a vector. The Go code is the
// definition, and the vector code performs the same operations in the same order.

// BlockRows is how many rows Rows takes through its kernels together.
const BlockRows = 16

// perRow has one number of each row of a block.
type perRow [BlockRows]float32

func everyLane(x float32) (l perRow) {
	for i := range l {
		l[i] = x
	}
	return l
}

// flat returns the numbers of some perRow values as one slice.
func flat(l []perRow) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(l))), len(l)*BlockRows)
}

// columnLanes is a column of a block. Each slice has one entry for each weight.
type columnLanes struct {
	w, m, v []perRow
	// average is nil if the weights are not averaged.
	average []perRow
	// g has the gradients for stepLanes, which overwrites them.
	g []perRow
	// drift and decay are room for skipLanes.
	drift, decay []perRow
}

// constantLanes are the settings of a column, alike in every lane.
type constantLanes struct {
	beta1, rest1, beta2, rest2 perRow
	epsilon                    perRow
	// decay is the decoupled weight decay, and coupled the one that is added to the gradient.
	decay, coupled perRow
	// pull is the first moment that coupled builds up, per unit of weight.
	pull perRow
	// The trust ratio has at least the weight norm floor, and lies between least and most.
	floor, least, most perRow
	half, one          perRow
}

// gapLanes are the gapFactors of each row.
type gapLanes [gapFactorCount]perRow

// updateLanes is what a step does to each row.
type updateLanes struct {
	rate perRow
	// The corrected first moment of the direction is old times the stored one, plus fresh times the gradient.
	old, fresh perRow
	correct2   perRow
	// average is the share of the average that stays, and averageRest is one minus that.
	average, averageRest perRow
}

// trust returns the trust ratio of lane i from the squares of the norms.
func (k *constantLanes) trust(i int, weight2, direction2 float32) float32 {
	weight, direction := max(sqrt(weight2), k.floor[i]), sqrt(direction2)
	if !(weight > 0 && direction > 0) {
		return 1
	}
	return min(max(weight/direction, k.least[i]), k.most[i])
}

// skipLanes takes a column across the gap of each row. Only the first rows need results.
func skipLanes(c *columnLanes, k *constantLanes, f *gapLanes, rows int) {
	if kernel.SIMD() {
		skipVector(c, k, f)
		return
	}
	for i := range rows {
		var weight2, drift2, decay2 float32
		for j := range c.w {
			w, v := c.w[j][i], c.v[j][i]
			drift := c.m[j][i] / (sqrt(v*f[gapEarly][i]) + k.epsilon[i])
			penalty := float32(w * k.coupled[i])
			middle := float32(v*f[gapMiddle][i]) + float32(float32(penalty*penalty)*f[gapMiddleRest][i])
			decay := k.pull[i]/(sqrt(middle)+k.epsilon[i]) + k.decay[i]
			c.drift[j][i], c.decay[j][i] = drift, decay
			shrink := float32(decay * w)
			weight2 += float32(w * w)
			drift2 += float32(drift * drift)
			decay2 += float32(shrink * shrink)
		}
		driftRate := float32(k.trust(i, weight2, drift2) * f[gapDrift][i])
		decayRate := float32(k.trust(i, weight2, decay2) * f[gapRate][i])
		for j := range c.w {
			moved := c.w[j][i] - float32(c.drift[j][i]*driftRate)
			x := float32(float32(c.decay[j][i]*decayRate) * f[gapSteps][i])
			// By the trapezoidal rule, the weight loses x times its mean over the gap. It stops at zero. A slower tail would
			// let a rare row remember its record until the next epoch, which the replay does not.
			half := float32(x * k.half[i])
			mean := moved / max(k.one[i]+half, x)
			w := float32(mean * max(k.one[i]-half, 0))
			midway := float32((moved + w) * k.half[i])
			penalty2 := float32(float32(midway*k.coupled[i]) * float32(mean*k.coupled[i]))
			c.w[j][i] = w
			c.m[j][i] = float32(c.m[j][i]*f[gapFirst][i]) + float32(float32(mean*k.pull[i])*f[gapFirstRest][i])
			c.v[j][i] = float32(c.v[j][i]*f[gapSecond][i]) + float32(penalty2*f[gapSecondRest][i])
			if c.average != nil {
				c.average[j][i] = float32(c.average[j][i]*f[gapAverage][i]) + float32(mean*f[gapAverageRest][i])
			}
		}
	}
}

// stepLanes is moments.Update for a column of each row, and moves the average. Only the first rows need results.
func stepLanes(c *columnLanes, k *constantLanes, f *updateLanes, rows int) {
	if kernel.SIMD() {
		stepVector(c, k, f)
		return
	}
	for i := range rows {
		var weight2, direction2 float32
		for j := range c.w {
			w, m := c.w[j][i], c.m[j][i]
			g := c.g[j][i] + float32(w*k.coupled[i])
			v := float32(c.v[j][i]*k.beta2[i]) + float32(float32(g*g)*k.rest2[i])
			ahead := float32(m*f.old[i]) + float32(g*f.fresh[i])
			u := ahead/(sqrt(v*f.correct2[i])+k.epsilon[i]) + float32(w*k.decay[i])
			c.m[j][i] = float32(m*k.beta1[i]) + float32(g*k.rest1[i])
			c.v[j][i], c.g[j][i] = v, u
			weight2 += float32(w * w)
			direction2 += float32(u * u)
		}
		rate := float32(k.trust(i, weight2, direction2) * f.rate[i])
		for j := range c.w {
			w := c.w[j][i] - float32(c.g[j][i]*rate)
			c.w[j][i] = w
			if c.average != nil {
				c.average[j][i] = float32(c.average[j][i]*f.average[i]) + float32(w*f.averageRest[i])
			}
		}
	}
}
