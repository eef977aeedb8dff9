package layer

import (
	"slices"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
)

// Int8Samples is the size of a block: the consecutive samples of a lane that are rounded together. The gradients of the weights
// depend on the blocks, so a lane may be cut only between them.
const Int8Samples = 128

// int8Width is the least number of inputs and outputs with which a Linear gains from bytes.
const int8Width = 16

// Int8 steers the layers of a network that multiply bytes (gemm.ByteProduct).
type Int8 struct {
	// On applies to the next Forward and its Backward. While it is off, the layers compute in float32.
	On bool
	// Stream is the lane's, and chooses the noise of the rounding.
	Stream uint64
	// Layers counts those that use it.
	Layers int
}

// UseInt8 makes the layer multiply bytes whenever steering is on, unless it is too small for that.
func (l *Linear) UseInt8(steering *Int8) {
	if min(l.In, l.Out) >= int8Width {
		steering.Layers++
		l.bytes = &byteLinear{steering: steering, number: uint64(steering.Layers), in: l.In, out: l.Out}
	}
}

// UseInt8 applies to every Linear.
func (m *MLP) UseInt8(steering *Int8) {
	for i := range m.linear {
		m.linear[i].UseInt8(steering)
	}
}

// UseInt8 applies to every Linear.
func (r *Residual) UseInt8(steering *Int8) {
	r.lift.UseInt8(steering)
	for i := range r.blocks {
		r.blocks[i].up.UseInt8(steering)
		r.blocks[i].down.UseInt8(steering)
	}
}

// UseInt8 applies only to the last layer: behind a rounded one, a router would choose other groups.
func (r *Routed) UseInt8(steering *Int8) { r.layers[len(r.layers)-1].units.UseInt8(steering) }

// UseInt8 applies to the tower.
func (h *Headed) UseInt8(steering *Int8) { h.tower.UseInt8(steering) }

// UseInt8 applies to every Linear.
func (c *CrossNetV2) UseInt8(steering *Int8) {
	c.prepare()
	for l := range c.linear {
		c.linear[l].UseInt8(steering)
	}
}

// inBytes returns what computes in the layer's place, or nil if the layer computes in float32.
func (l *Linear) inBytes() *byteLinear {
	if l.bytes == nil || !l.bytes.steering.On || l.narrowed != nil {
		return nil
	}
	return l.bytes
}

// byteLinear has the three products of a Linear in bytes.
type byteLinear struct {
	steering *Int8
	number   uint64
	in, out  int
	// first is the place of the n samples in their lane.
	first, n int
	weights  gemm.Rounded
	blocks   []byteBlock
}

type byteBlock struct {
	x, dy gemm.Rounded
	// outlierX and outlierW have the columns x.Outliers of the inputs and of the weights.
	outlierX, outlierW []float32
}

// Inputs and gradients have different noise.
const (
	inputNoise = iota
	gradientNoise
)

func (b *byteLinear) seed(matrix, sample int) uint64 {
	return random.Stream(b.steering.Stream, random.Rounding, b.number, uint64(matrix), uint64(sample))
}

// begin comes before the forward pass of n samples. The weights are rounded once for a lane, or for a thread's part of it.
func (b *byteLinear) begin(w []float32, n int, goesOn bool, deferred *Deferred) {
	switch {
	case goesOn:
		b.first += b.n
	case deferred != nil:
		b.first = deferred.first
	default:
		b.first = 0
	}
	if b.first%Int8Samples != 0 {
		panic("compute/layer: BUG: a lane is cut within a block of samples")
	}
	if !goesOn {
		b.weights.Round(w, b.out, b.in, gemm.Weights, 0)
	}
	b.n = n
	for len(b.blocks) < b.blockCount() {
		b.blocks = append(b.blocks, byteBlock{})
	}
}

func (b *byteLinear) blockCount() int { return (b.n + Int8Samples - 1) / Int8Samples }

// samplesOf returns the range of a block.
func (b *byteLinear) samplesOf(block int) (lo, hi int) {
	return block * Int8Samples, min((block+1)*Int8Samples, b.n)
}

func (b *byteLinear) threads() int { return gemm.ByteThreads(b.n * b.in * b.out) }

// bytePass has what the threads of one product need.
type bytePass struct {
	*byteLinear
	result, operand, w, bias []float32
	relu, goesOn             bool
}

// blockThreads is how many threads share one block, if there are fewer blocks than threads.
func (b *byteLinear) blockThreads() int { return max(1, b.threads()/b.blockCount()) }

func (b *byteLinear) forward(y, x, w, bias []float32, relu bool) {
	parallel.Divide(b.threads(), b.blockCount(), bytePass{byteLinear: b, result: y, operand: x, w: w, bias: bias, relu: relu}, bytePass.forwardBlocks)
}

func (p bytePass) forwardBlocks(from, to int) {
	for i := from; i < to; i++ {
		lo, hi := p.samplesOf(i)
		block, x, y := &p.blocks[i], p.operand[lo*p.in:hi*p.in], p.result[lo*p.out:hi*p.out]
		block.x.Round(x, hi-lo, p.in, gemm.Inputs, p.seed(inputNoise, p.first+lo))
		product := gemm.ByteProduct{A: &block.x.Rows, B: &p.weights.Rows, C: y, Add: p.bias, ReLU: p.relu}
		if k := len(block.x.Outliers); k > 0 {
			block.outlierX = pickColumns(block.outlierX, x, p.in, block.x.Outliers)
			block.outlierW = pickColumns(block.outlierW, p.w, p.in, block.x.Outliers)
			gemm.GemmWith(false, true, hi-lo, p.out, k, block.outlierX, k, block.outlierW, k, y, p.out, gemm.Epilogue{Bias: p.bias})
			product.Add = y
		}
		product.Rows(0, hi-lo, p.blockThreads())
	}
}

// pickColumns returns the listed columns of a matrix of the given width, in the memory of dst.
func pickColumns(dst, matrix []float32, width int, columns []int) []float32 {
	dst = dst[:0]
	for row := range slices.Chunk(matrix, width) {
		for _, column := range columns {
			dst = append(dst, row[column])
		}
	}
	return dst
}

// inputGrad rounds dy, and overwrites dx unless that is nil.
func (b *byteLinear) inputGrad(dx, dy []float32) {
	parallel.Divide(b.threads(), b.blockCount(), bytePass{byteLinear: b, result: dx, operand: dy}, bytePass.backwardBlocks)
}

func (p bytePass) backwardBlocks(from, to int) {
	for i := from; i < to; i++ {
		lo, hi := p.samplesOf(i)
		dy := &p.blocks[i].dy
		dy.Round(p.operand[lo*p.out:], hi-lo, p.out, gemm.Gradients, p.seed(gradientNoise, p.first+lo))
		if p.result != nil {
			product := gemm.ByteProduct{A: &dy.Rows, B: &p.weights.Columns, C: p.result[lo*p.in : hi*p.in]}
			product.Rows(0, hi-lo, p.blockThreads())
		}
	}
}

// weightGrad overwrites dw, or goes on with its sums. It follows inputGrad.
func (b *byteLinear) weightGrad(dw []float32, goesOn bool) {
	parallel.Divide(b.threads(), strips(b.out), bytePass{byteLinear: b, result: dw, goesOn: goesOn}, bytePass.weightStrips)
}

// strips returns into how many pieces the outputs of a weight gradient can be cut.
func strips(outputs int) int { return (outputs + gemm.ByteStrip - 1) / gemm.ByteStrip }

// weightStrips computes the weight gradients of the outputs in the strips [from, to).
func (p bytePass) weightStrips(from, to int) {
	for i := range p.blockCount() {
		product := gemm.ByteProduct{A: &p.blocks[i].dy.Columns, B: &p.blocks[i].x.Columns, C: p.result}
		if p.goesOn || i > 0 {
			product.Add = p.result
		}
		product.Rows(from*gemm.ByteStrip, min(to*gemm.ByteStrip, p.out), 1)
	}
}
