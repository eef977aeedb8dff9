package gemm

// A broad tile has four to six vectors of AVX-512 in a row, and ten minus that many rows. It needs a fifth fewer instructions
// for a multiply-add than the tile of wide.go, which counts where two threads share a core. But B must be packed, which pays only
// for many rows.

const (
	// broadM is a multiple of the rows of every broad tile.
	broadM = 60
	// broadK is the most terms of a packed block of B.
	broadK = 256
	// A tile has between so many vectors in a row.
	broadLeast, broadMost = 4, 6
)

// broadCall is what the micro-kernel knows of a tile. All distances are in bytes.
type broadCall struct {
	a, b, c *float32
	// ofA and ofC are the places of its rows. If there are too few, the last one is repeated, and gets the same bits again.
	ofA, ofC [broadMost]int
	// col is the distance of the columns of A. A row of B has so many vectors, and last has a bit for each column of the last one.
	col, vectors, last int
	// So many tiles of k terms follow each other, at these distances.
	tiles, k, nextA, nextC int
	load                   bool
}

// broad reports whether broad tiles can cover n columns, and pay.
func broad(m, n int, a, b operand) bool {
	vectors := (n + tileN - 1) / tileN
	return m >= broadM/2 && !a.round && !b.round && vectors >= broadLeast && vectors != broadMost+1
}

// broadVectors returns the width of the first of the tiles that cover n columns.
func broadVectors(n int) int {
	vectors := (n + tileN - 1) / tileN
	tiles := vectors / broadLeast
	return (vectors + tiles - 1) / tiles
}

// multiplyBroad is multiplyWide with broad tiles.
func multiplyBroad(s *scratch, m, n, k int, a, b operand, c []float32, ldc int, accumulate bool, e Epilogue, j0 int) {
	_ = c[(m-1)*ldc+n-1]
	step := evenly(k, broadK)
	for p := 0; p < k; p += step {
		kb := min(step, k-p)
		for j := 0; j < n; {
			width := broadVectors(n-j) * tileN
			nb := min(width, n-j)
			packBroad(s.b[:], b.from(p, j), nb, width, kb)
			call := broadCall{b: &s.b[0], col: 4 * a.col, vectors: width / tileN, last: 1<<(nb-width+tileN) - 1, k: kb, load: accumulate || p > 0}
			for i := 0; i < m; i += broadM {
				rows := min(broadM, m-i)
				call.multiply(rows, a.from(i, p), c[i*ldc+j:], ldc)
				if p+kb == k {
					e.apply(c[i*ldc+j:], rows, nb, ldc, j0+j)
				}
			}
			j += nb
		}
	}
}

// packBroad packs n columns of B into rows of a width.
func packBroad(dst []float32, b operand, n, width, k int) {
	if b.col != 1 {
		packRows(dst, b.data, b.col, n, k, width)
		return
	}
	for j := 0; j < n; j += wideN {
		j = min(j, width-wideN) // it writes wideN columns
		copyColumns(&dst[j], width, &b.data[j], b.row, k, 1<<min(wideN, n-j)-1)
	}
}

// multiply computes m rows of C.
func (call *broadCall) multiply(m int, a operand, c []float32, ldc int) {
	for i := 0; i < m; {
		rows := min(broadLeast+broadMost-call.vectors, m-i)
		for r := range broadMost {
			call.ofA[r] = 4 * min(r, rows-1) * a.row
			call.ofC[r] = 4 * min(r, rows-1) * ldc
		}
		call.a, call.c = &a.data[i*a.row], &c[i*ldc]
		call.nextA, call.nextC = 4*rows*a.row, 4*rows*ldc
		call.tiles = (m - i) / rows
		tilesBroad(call)
		i += call.tiles * rows
	}
}
