package gemm

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/random"
)

// byteKernel names the code that rounds to bytes and multiplies them.
type byteKernel int

const (
	portableBytes byteKernel = iota
	// plainBytes needs only AVX2 or NEON, and dotBytes their instructions for dot products of bytes: AVX-512 VNNI or SDOT.
	plainBytes
	dotBytes
)

// chosenByteKernel returns the fastest kernel of the code path that gives the bits of the portable one. Any other would train
// another model, so each proves itself before its first use.
func chosenByteKernel() byteKernel {
	for k := fastestByteKernel(); k > portableBytes; k-- {
		if provenBytes[k]() {
			return k
		}
	}
	return portableBytes
}

var provenBytes = [...]func() bool{
	plainBytes: sync.OnceValue(plainBytes.agrees),
	dotBytes:   sync.OnceValue(dotBytes.agrees),
}

// agrees compares a sample of products with the portable ones, in about a millisecond.
func (k byteKernel) agrees() bool { return slices.Equal(k.sample(), portableBytes.sample()) }

// sample returns products with every width of a panel, several strips of rows, several groups, and the largest sums.
func (k byteKernel) sample() (all []float32) {
	const rows, terms = ByteStrip + byteTileM, 2 * groupTerms
	numbers := func(stream, lines int) []float32 {
		x := make([]float32, lines*terms)
		random.Init{Kind: random.Uniform, Scale: 1}.Fill(x, uint64(stream))
		for p := range terms {
			x[p], x[terms+p] = 1, -1
		}
		return x
	}
	var x, w, dy Rounded
	x.round(k, numbers(0, rows), rows, terms, Inputs, 0)
	for cols := ByteStrip; cols <= bytePanelN; cols += ByteStrip {
		weights := numbers(cols, cols)
		w.round(k, weights, cols, terms, Weights, 1)
		y := make([]float32, rows*cols)
		ByteProduct{A: &x.Rows, B: &w.Rows, C: y, Add: weights[len(weights)-cols:], ReLU: true}.rows(k, 0, rows, 1)
		dy.round(k, y, rows, cols, Gradients, 2)
		ByteProduct{A: &dy.Columns, B: &x.Columns, C: weights, Add: weights}.rows(k, 0, cols, 1)
		all = slices.Concat(all, y, weights)
	}
	return all
}
