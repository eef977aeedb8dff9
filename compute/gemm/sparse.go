package gemm

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Behind ReLU and dropout half of the values, or more, are 0, and so are their gradients. The terms of these
// are left out (bands.go, lists.go), with the same bits. This file decides where that pays.

// Products with fewer rows or terms spend more on packing than they can save.
const (
	sparseM = 32
	sparseK = panelK
)

// density estimates the share of the elements of A [m, k] that are not 0.
func density(m, k int, a operand) float32 {
	const samples = 64
	terms := 0
	for i := range samples {
		if a.data[i*m/samples*a.row+int(uint32(i*7919)%uint32(k))*a.col] != 0 {
			terms++
		}
	}
	return float32(terms) / samples
}

// sparseCost estimates the time of multiplySparse, as a share of that of a product with the zeros of A [m, k].
func sparseCost(m, n, k int, a operand) float32 {
	if wide() {
		return listCost(m, n, k, a)
	}
	return bandCost(m, n, k, a)
}

// bandCost is sparseCost for bands.
func bandCost(m, n, k int, a operand) float32 {
	if !kernel.SIMD() || a.round || n < bandN/2 || k < sparseK {
		return 1
	}
	// A row has a cost without any term (BenchmarkSparse).
	row, term := float32(0.15), float32(termCost)
	if wide() { // its tiles are twice as fast, but the first cache is not
		row, term = 0.2, 1.3
	}
	return (row + float32(term*density(m, k, a))) * float32(bandsOf(n)*bandN) / float32(n)
}

// skipsZeros reports whether multiplySparse pays.
func skipsZeros(m, n, k int, a operand) bool {
	return m >= sparseM && sparseCost(m, n, k, a) < 1
}

// multiplySparse is multiply without the zeros of A.
func multiplySparse(s *scratch, m, n, k int, a, b operand, c []float32, ldc int, accumulate bool, e Epilogue, j0 int) {
	if wide() {
		multiplyListed(s, m, n, k, a, b, c, ldc, accumulate, e, j0)
		return
	}
	const columns = (len(s.b) - bandN) / (panelsK * bandN) * bandN
	for j := 0; j < n; j += columns {
		nb := min(columns, n-j)
		for p := 0; p < k; p += panelsK {
			kb := min(panelsK, k-p)
			right := packBands(s.b[:], b.from(p, j), nb, kb)
			for i := 0; i < m; i += mBlock {
				mb := min(mBlock, m-i)
				right.sparse(s, mb, 0, kb, a.from(i, p), c[i*ldc+j:], ldc, accumulate || p > 0)
				if p+kb == k {
					e.apply(c[i*ldc+j:], mb, nb, ldc, j0+j)
				}
			}
		}
	}
}

// turnK is the number of terms from which transposing C is a small part of a product.
const turnK = 256

// turns reports whether the zeros are in B, as in the gradient of weights below a batch norm.
func turns(m, n, k int, a, b operand) bool {
	if k < turnK || !skipsZeros(n, m, k, b.transposed()) {
		return false
	}
	cost := sparseCost(n, m, k, b.transposed()) + 0.1
	return cost < 1 && cost < sparseCost(m, n, k, a)
}

var turned = sync.Pool{New: func() any { return new([]float32) }}

// multiplyTurned computes C as the transpose of B^T A^T; a*b and b*a have the same bits.
func multiplyTurned(m, n, k int, a, b operand, c []float32, ldc int) {
	t := turned.Get().(*[]float32)
	defer turned.Put(t)
	*t = slices.Grow((*t)[:0], n*m)[:n*m]
	share(n, m, k, b.transposed(), a.transposed(), *t, m, false, Epilogue{})
	for j := 0; j < n; j += 8 { // packRows writes eight columns, so the last ones are moved back
		j = min(j, n-8)
		packRows(c[j:], (*t)[j*m:], m, 8, m, ldc)
	}
}
