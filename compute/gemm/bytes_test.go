package gemm

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
)

// byteLayer has the operands of a layer's three products, and their results.
type byteLayer struct {
	n, in, out     int
	x, w, bias, dy []float32
	y, dx, dw      []float32
	rx, rw, rdy    Rounded
}

func newByteLayer(n, in, out int) *byteLayer {
	numbers := func(stream, count int) []float32 {
		v := make([]float32, count)
		random.Init{Kind: random.Normal, Scale: 1}.Fill(v, uint64(stream))
		return v
	}
	return &byteLayer{n: n, in: in, out: out, x: numbers(1, n*in), w: numbers(2, out*in), bias: numbers(3, out), dy: numbers(4, n*out),
		y: numbers(5, n*out), dx: numbers(6, n*in), dw: make([]float32, out*in)}
}

// run overwrites y and dx, and adds to dw.
func (l *byteLayer) run(k byteKernel, seed uint64, threads int) []float32 {
	l.rw.round(k, l.w, l.out, l.in, Weights, random.Word(seed, 0))
	l.samples(k, seed, threads)
	return slices.Concat(l.y, l.dx, l.dw)
}

func (l *byteLayer) samples(k byteKernel, seed uint64, threads int) {
	l.rx.round(k, l.x, l.n, l.in, Inputs, random.Word(seed, 1))
	ByteProduct{A: &l.rx.Rows, B: &l.rw.Rows, C: l.y, Add: l.bias, ReLU: true}.rows(k, 0, l.n, threads)
	l.rdy.round(k, l.dy, l.n, l.out, Gradients, random.Word(seed, 2))
	ByteProduct{A: &l.rdy.Rows, B: &l.rw.Columns, C: l.dx}.rows(k, 0, l.n, threads)
	ByteProduct{A: &l.rdy.Columns, B: &l.rx.Columns, C: l.dw, Add: l.dw}.rows(k, 0, l.out, threads)
}

// exact returns the results of a first run without rounding.
func (l *byteLayer) exact() []float64 {
	y, dx, dw := make([]float64, len(l.y)), make([]float64, len(l.dx)), make([]float64, len(l.dw))
	for s := range l.n {
		for o := range l.out {
			for i := range l.in {
				x, w, dy := float64(l.x[s*l.in+i]), float64(l.w[o*l.in+i]), float64(l.dy[s*l.out+o])
				y[s*l.out+o] += x * w
				dx[s*l.in+i] += dy * w
				dw[o*l.in+i] += dy * x
			}
			y[s*l.out+o] = max(0, y[s*l.out+o]+float64(l.bias[o]))
		}
	}
	return slices.Concat(y, dx, dw)
}

func byteKernels() []byteKernel {
	return []byteKernel{portableBytes, plainBytes, dotBytes}[:fastestByteKernel()+1]
}

var byteShapes = [][3]int{{1, 1, 1}, {3, 5, 2}, {4, 16, 16}, {17, 33, 47}, {128, 90, 64}, {131, 20, 150}, {20, 530, 32}, {270, 48, 17}}

func TestEveryByteKernelHasThePortableBits(t *testing.T) {
	same := func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }
	for _, shape := range byteShapes {
		var want []float32
		for _, k := range byteKernels() {
			l := newByteLayer(shape[0], shape[1], shape[2])
			clear(l.x[:l.in])
			l.dy[0] = 1e-42
			l.x[len(l.x)-1] = 1000 // an outlier
			l.run(k, 1, 1)
			got := l.run(k, 2, 1)
			if k == portableBytes {
				want = got
			}
			if !slices.EqualFunc(got, want, same) {
				t.Errorf("%v: kernel %d differs", shape, k)
			}
		}
	}
}

func TestOnlyAProvenByteKernelIsChosen(t *testing.T) {
	fastest := fastestByteKernel()
	if got := chosenByteKernel(); got != fastest {
		t.Fatalf("kernel %d is chosen, so kernel %d has failed its proof", got, fastest)
	}
	proofs := provenBytes
	defer func() { provenBytes = proofs }()
	for k := fastest; k > portableBytes; k-- {
		provenBytes[k] = func() bool { return false }
		if got := chosenByteKernel(); got != k-1 {
			t.Errorf("kernel %d is chosen after kernel %d has failed", got, k)
		}
	}
}

func TestByteProductsAreCloseToExactOnes(t *testing.T) {
	for _, shape := range byteShapes {
		l := newByteLayer(shape[0], shape[1], shape[2])
		got, want := l.run(chosenByteKernel(), 1, 1), l.exact()
		bound := 0.25 * math.Sqrt(float64(slices.Max(shape[:]))) // a quarter of the deviation of the longest sums
		for i := range want {
			if !(math.Abs(float64(got[i])-want[i]) < bound) {
				t.Fatalf("%v: number %d is %v, want about %v", shape, i, got[i], want[i])
			}
		}
	}
}

// Numbers of one magnitude lose nothing in rounding, and their sums are the largest that a kernel meets.
func TestTheLargestSumsOfBytesDoNotOverflow(t *testing.T) {
	for _, k := range byteKernels() {
		l := newByteLayer(32, 300, 32)
		for _, matrix := range [][]float32{l.x, l.w, l.dy} {
			for i := range matrix {
				matrix[i] = float32(1 - i*2/len(matrix)*2)
			}
		}
		got := l.run(k, 1, 1)
		for i, want := range l.exact() {
			if math.Abs(float64(got[i])-want) > 1e-3 {
				t.Fatalf("kernel %d: number %d is %v, want %v", k, i, got[i], want)
			}
		}
	}
}

// With rare positives, the gradients of all negatives are below half a step of the rounding.
func TestSmallGradientsCountOnAverage(t *testing.T) {
	const runs, small = 200, 0.004
	l := newByteLayer(128, 16, 16)
	for i := range l.x {
		l.x[i], l.dy[i] = 1, -small
	}
	for o := range l.out {
		l.dy[o] = 1
	}
	for seed := range runs {
		l.run(chosenByteKernel(), uint64(seed), 1)
	}
	for i, sum := range l.dw {
		if want := 1 - 127*small; math.Abs(float64(sum)/runs-want) > 0.03 {
			t.Fatalf("gradient %d is %v on average, want %v", i, sum/runs, want)
		}
	}
}

func TestBytesKeepWhatIsNotFinite(t *testing.T) {
	for _, k := range byteKernels() {
		for _, bad := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
			const sample, input = 5, 2
			l := newByteLayer(9, 20, 18)
			l.x[sample*l.in+input] = float32(bad)
			l.run(k, 1, 1)
			for i, v := range l.y {
				if (v != v) != (i/l.out == sample) {
					t.Fatalf("kernel %d, %v: output %d is %v", k, bad, i, v)
				}
			}
			for i, v := range l.dw {
				if (v != v) != (i%l.in == input) {
					t.Fatalf("kernel %d, %v: gradient %d is %v", k, bad, i, v)
				}
			}
		}
	}
}

func TestThreadsKeepTheBitsOfByteProducts(t *testing.T) {
	parallel.SetThreads(3)
	defer parallel.SetThreads(1)
	one, three := newByteLayer(128, 700, 150), newByteLayer(128, 700, 150)
	if !slices.Equal(one.run(chosenByteKernel(), 1, 1), three.run(chosenByteKernel(), 1, 3)) {
		t.Error("three threads give other bits than one")
	}
}

// BenchmarkBytes reports the multiplications of a layer's three products, including the rounding of inputs and gradients.
func BenchmarkBytes(b *testing.B) {
	for _, shape := range [][3]int{{128, 390, 128}, {128, 90, 128}, {128, 128, 64}, {128, 3000, 128}} {
		b.Run(fmt.Sprint(kernel.Path(), shape), func(b *testing.B) {
			l, k := newByteLayer(shape[0], shape[1], shape[2]), chosenByteKernel()
			l.run(k, 1, 1)
			began := cpuSeconds()
			for b.Loop() {
				l.samples(k, 1, 1)
			}
			b.ReportMetric(float64(3*l.n*l.in*l.out*b.N)/(cpuSeconds()-began)/1e9, "G/CPU-s")
		})
	}
}
