package layer

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/random"
)

// Dice is the activation of DIN (Zhou et al. 2018), for rows of Width units:
//
//	y = s * (alpha + (1 - alpha) * sigmoid(BatchNorm(s)))
//
// The normalization has no scale and no shift. With fewer than two rows it uses the running statistics, and keeps them.
type Dice struct {
	Width int
	// Fixed makes it do so always.
	Fixed bool

	norm                    BatchNorm
	alpha                   []float32
	zeros, ones, rest, sums []float32 // rest is 1 - alpha
}

// Params lists alpha, the running mean and the running variance.
func (d *Dice) Params(prefix string) []Param {
	shape := []int{d.Width}
	return []Param{{Name: prefix + ".alpha", Shape: shape}, {Name: prefix + ".running_mean", Shape: shape, Kind: Running},
		{Name: prefix + ".running_var", Shape: shape, Kind: Running, Init: random.Init{Kind: random.Constant, Scale: 1}}}
}

// observe begins a pass that normalizes by the statistics of the rows s.
func (d *Dice) observe(p [][]float32, s []float32) {
	d.prepare(p[0])
	d.norm.fixed = false
	d.norm.observe(s, d.ones, d.zeros, len(s)/d.Width)
}

// assume begins a pass that normalizes by the running statistics. The rows s need not be computed yet.
func (d *Dice) assume(p [][]float32, s []float32) {
	d.prepare(p[0])
	d.norm.fixed = true
	d.norm.assume(s, d.ones, d.zeros, p[1], p[2], len(s)/d.Width)
}

func (d *Dice) prepare(alpha []float32) {
	if d.ones == nil {
		d.norm.Width = d.Width
		d.zeros, d.sums = make([]float32, d.Width), make([]float32, 2*d.Width)
		d.ones = slices.Repeat([]float32{1}, d.Width)
	}
	d.alpha = alpha
	d.rest = append(d.rest[:0], d.ones...)
	kernel.Axpy(-1, alpha, d.rest)
}

// forward computes y and the sigmoid open for any rows s of the pass.
func (d *Dice) forward(y, open, s []float32) {
	blend := kernel.Norm{Mean: d.zeros, Inverse: d.ones, Gamma: d.rest, Beta: d.alpha}
	d.norm.norm.Normalize(y, s, false)
	kernel.SigmoidSlice(open, y)
	blend.Normalize(y, open, false)
	kernel.Mul(y, s, y)
}

// Graph describes forward.
func (d *Dice) Graph(g *onnx.Graph, p []onnx.Value, s onnx.Value) onnx.Value {
	ones, zeros := onnx.Numbers(g, slices.Repeat([]float32{1}, d.Width), d.Width), onnx.Numbers(g, make([]float32, d.Width), d.Width)
	open := g.Do("Sigmoid", g.With("BatchNormalization", onnx.Attrs{"epsilon": float32(epsilon)}, s, ones, zeros, p[1], p[2]))
	return g.Do("Mul", s, g.Do("Add", p[0], g.Do("Mul", open, g.Do("Sub", ones, p[0]))))
}

// beginSums begins the backward pass through weight . y. The result's AddSums follows for all rows, then closeSums, and then
// its InputGrad.
func (d *Dice) beginSums(weight, dWeight, dAlpha []float32) kernel.Dice {
	n := &d.norm
	for _, sum := range [...][]float32{dWeight, dAlpha, d.sums, n.shift, n.slope} {
		clear(sum)
	}
	return kernel.Dice{
		Mean: n.mean, Inverse: n.inverse, Alpha: d.alpha, Rest: d.rest, Weight: weight,
		DWeight: dWeight, DAlpha: dAlpha, DGamma: d.sums[:d.Width], DBeta: d.sums[d.Width:],
		Slope: n.slope, Shift: n.shift, Scale: n.scale,
	}
}

// closeSums also overwrites what the running mean and variance follow. share is as in the type MLP.
func (d *Dice) closeSums(mean, variance []float32, share float32) {
	d.norm.closeSums(d.sums[:d.Width], d.sums[d.Width:], d.rest) // the factor 1 - alpha acts as a gamma would
	d.norm.n = max(d.norm.n, 1)                                  // a lane without events reports the running statistics too
	d.norm.Running(mean, variance, share)
}
