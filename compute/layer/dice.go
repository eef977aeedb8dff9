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
	zeros, ones, rest, sums []float32 // rest is 1 - alpha
	s, open, factor, y, t   []float32 // [n, Width]
}

// Params lists alpha, the running mean and the running variance.
func (d *Dice) Params(prefix string) []Param {
	shape := []int{d.Width}
	return []Param{{Name: prefix + ".alpha", Shape: shape}, {Name: prefix + ".running_mean", Shape: shape, Kind: Running},
		{Name: prefix + ".running_var", Shape: shape, Kind: Running, Init: random.Init{Kind: random.Constant, Scale: 1}}}
}

// Forward returns y, valid until the next call. s must stay unchanged until Backward is done.
func (d *Dice) Forward(p [][]float32, s []float32, train bool) []float32 {
	if d.ones == nil {
		d.norm.Width, d.zeros, d.ones, d.sums = d.Width, make([]float32, d.Width), slices.Repeat([]float32{1}, d.Width), make([]float32, 2*d.Width)
	}
	n := len(s) / d.Width
	if d.norm.fixed = d.Fixed || !train || n < 2; d.norm.fixed {
		d.norm.assume(s, d.ones, d.zeros, p[1], p[2], n)
	} else {
		d.norm.observe(s, d.ones, d.zeros, n)
	}
	d.s, d.open, d.factor, d.y, d.rest = s, Grow(d.open, len(s)), Grow(d.factor, len(s)), Grow(d.y, len(s)), append(d.rest[:0], d.ones...)
	kernel.Axpy(-1, p[0], d.rest)
	blend := kernel.Norm{Mean: d.zeros, Inverse: d.ones, Gamma: d.rest, Beta: p[0]}
	for lo, step := 0, rowsAtOnce(d.Width); lo < len(s); lo += step {
		hi := min(lo+step, len(s))
		open := d.open[lo:hi]
		d.norm.norm.Normalize(open, s[lo:hi], false)
		kernel.SigmoidSlice(open, open)
		blend.Normalize(d.factor[lo:hi], open, false)
		kernel.Mul(d.y[lo:hi], s[lo:hi], d.factor[lo:hi])
	}
	return d.y
}

// Graph describes Forward.
func (d *Dice) Graph(g *onnx.Graph, p []onnx.Value, s onnx.Value) onnx.Value {
	ones, zeros := onnx.Numbers(g, slices.Repeat([]float32{1}, d.Width), d.Width), onnx.Numbers(g, make([]float32, d.Width), d.Width)
	open := g.Do("Sigmoid", g.With("BatchNormalization", onnx.Attrs{"epsilon": float32(epsilon)}, s, ones, zeros, p[1], p[2]))
	return g.Do("Mul", s, g.Do("Add", p[0], g.Do("Mul", open, g.Do("Sub", ones, p[0]))))
}

// Backward overwrites dp, and turns dy into the gradient of s. share is that of MLP.
func (d *Dice) Backward(dp [][]float32, dy []float32, share float32) {
	clear(dp[0])
	dNormed := d.y // which is not needed any more
	for lo, step := 0, rowsAtOnce(d.Width); lo < len(dy); lo += step {
		hi := min(lo+step, len(dy))
		part, open := dNormed[lo:hi], d.open[lo:hi]
		d.t = Grow(d.t, hi-lo)
		kernel.Mul(part, dy[lo:hi], d.s[lo:hi])
		kernel.Mul(d.t, part, open)
		kernel.Axpy(-1, d.t, part)
		kernel.SumRows(dp[0], part)
		kernel.Mul(part, part, open)
		kernel.Mul(dy[lo:hi], dy[lo:hi], d.factor[lo:hi])
	}
	clear(d.norm.shift)
	clear(d.norm.slope)
	d.norm.Backward(dNormed, d.sums[:d.Width], d.sums[d.Width:], dNormed, d.rest) // the factor 1 - alpha acts as a gamma would
	kernel.Add(dy, dNormed)
	d.norm.n = max(d.norm.n, 1) // a lane without events reports the running statistics too
	d.norm.Running(dp[1], dp[2], share)
}
