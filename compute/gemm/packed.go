package gemm

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Packed is a right operand that many products share: the transposed [n, k] matrix W, with its
// strips in the order in which the micro-kernels read them. It is never changed.
type Packed struct {
	n, k int
	w    operand
	// strips are for AVX-512, bands for AVX2, NEON and inputs with many zeros. The portable path packs for itself.
	strips strips
	bands  bands
}

// Pack returns W [n, k] as the right operand of GemmPacked. It reads w later, too.
func Pack(n, k int, w []float32) *Packed {
	p := &Packed{n: n, k: k, w: view("W", true, k, n, w, k)}
	if !kernel.SIMD() || n <= 1 || k == 0 {
		return p
	}
	if p.bands = packBands(make([]float32, bandsOf(n)*bandN*k), p.w, n, k); !wide() {
		return p
	}
	const slack = 16 // that packing may write behind a strip
	r := places(make([]float32, (n/wideN+1)*wideN*k+slack), n, k)
	p.strips = r
	for i := range r.count() {
		r.fill(i, p.w, k)
	}
	return p
}

// from returns the strips without their first rows.
func (r strips) from(row int) strips {
	r.data = r.data[row*r.ld:]
	if r.rest > 0 {
		r.restData = r.restData[row*r.restStride:]
	}
	return r
}

// GemmPacked computes C = A W^T, of which the first k0 columns of A and W are left out: they are in C
// already, unless k0 is 0. a begins with column k0. The bits are those of one product of all
// columns. It uses one goroutine.
func GemmPacked(m, k0 int, a []float32, lda int, w *Packed, c []float32, ldc int, e Epilogue) {
	e.check(w.n)
	w.multiply(m, k0, w.k, a, lda, c, ldc, e)
}

// GemmPackedBegin computes of GemmPacked what the first k0 columns of A and W add up to.
func GemmPackedBegin(m, k0 int, a []float32, lda int, w *Packed, c []float32, ldc int) {
	w.multiply(m, 0, k0, a, lda, c, ldc, Epilogue{})
}

// multiply adds columns from to end of A and W, of which a begins with the first.
func (w *Packed) multiply(m, from, end int, a []float32, lda int, c []float32, ldc int, e Epilogue) {
	n, k := w.n, end-from
	if from < 0 || k < 0 || end > w.k {
		panic(fmt.Sprintf("gemm: BUG: columns %d to %d of %d", from, end, w.k))
	}
	av := view("A", false, m, k, a, lda)
	view("C", false, m, n, c, ldc)
	switch {
	case m == 0:
	case k == 0:
		e.apply(c, m, n, ldc, 0)
	case w.bands.data != nil && (w.strips.data == nil || bandCost(m, n, k, av) < 1):
		s := scratches.Get().(*scratch)
		defer scratches.Put(s)
		w.bands.multiply(s, m, from, k, av, c, ldc, e)
	case w.strips.data == nil:
		multiply(m, n, k, av, w.w.from(from, 0), c, ldc, from > 0, e, 0)
	default:
		s := scratches.Get().(*scratch)
		defer scratches.Put(s)
		step := evenly(k, wideK)
		for p := 0; p < k; p += step {
			s.rows(w.strips.from(from+p), m, n, min(step, k-p), av.from(0, p), c, ldc, from+p > 0, p+step >= k, e, 0)
		}
	}
}
