package gemm

import "github.com/fathom-train/fathom/compute/kernel"

// The tile of the AVX2 micro-kernel for products with fewer columns than tileN, such as those of attention over fields. In
// ordinary tiles they would all be edges, which are packed, computed with filler and copied.
const (
	slimM = 8
	slimN = 8
)

// slim reports whether multiplySlim takes the product. Nothing is blocked, so either A has few rows, or B stays in the nearest
// cache and the rows of A lie in one piece.
func slim(m, n, k int, a, b operand) bool {
	if kernel.Path() != kernel.AVX2 || n < slimN || n >= tileN {
		return false
	}
	if m <= tallN {
		return b.col == 1 || k <= kBlock
	}
	return a.col == 1 && k <= kBlock
}

// multiplySlim computes C from operands as they are, but a transposed B, which is packed. The second strip of columns is moved
// back to fit in, and leaves those of the first as they are.
func multiplySlim(s *scratch, m, n, k int, a, b operand, c []float32, ldc int, accumulate bool) {
	if b.col != 1 {
		packRows(s.b[:], b.data, b.col, n, k, tileN)
		b = operand{data: s.b[:], row: tileN, col: 1}
	}
	for j := 0; j < n; j += slimN {
		at := min(j, n-slimN)
		tilesSlim(m, k, &a.data[0], a.row, a.col, &b.data[at], b.row, &c[at], ldc, j-at, accumulate)
	}
}
