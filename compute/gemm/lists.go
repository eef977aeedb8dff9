package gemm

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// With AVX-512, hundreds of sums of one row of C fit into the registers. So the terms of a row of A that are not 0 are listed
// once, and each of them adds a long row of B, which comes from L2. See bands.sparse for why the bits are the same.

const (
	// listN is the most columns of C in the registers.
	listN = 25 * tileN
	// A block of A has up to listM rows of listK terms, and a block of B up to listFloats numbers.
	listM, listK, listFloats = 32, 256, 1 << 16
)

// listWidths are the columns for which there is a micro-kernel.
var listWidths = []int{4 * tileN, 6 * tileN, 8 * tileN, 10 * tileN, 13 * tileN, 16 * tileN, 20 * tileN, listN}

func listWidth(n int) int {
	at, _ := slices.BinarySearch(listWidths, n)
	return listWidths[at]
}

// lists is what the micro-kernels know of a block.
type lists struct {
	// width is that of the packed rows of B, and masks has a bit for each of their columns that exists.
	width int
	masks [listN / tileN]uint16
	// A term is its value and the place of its row of B, in bytes. ends has where the terms of each row of A end.
	//lint:ignore U1000 Only the assembly code uses it.
	ends [listM]int32
	//lint:ignore U1000 Only the assembly code uses it.
	values [listM*listK + tileN]float32
	//lint:ignore U1000 Only the assembly code uses it.
	places [listM*listK + tileN]int32
}

// listCost is sparseCost for multiplyListed (BenchmarkSparse).
func listCost(m, n, k int, a operand) float32 {
	if a.round || n < 3*tileN || k < sparseK {
		return 1
	}
	n = evenly(n, listN)
	width := listWidth(n)
	term := max(width*13/10+32, width*22/10-80) // of wide rows, hardly any stay in L1
	row := 18 + float32(density(m, k, a)*float32(term))
	return (row/float32(n) + 8/float32(m)) * 1.25
}

// multiplyListed is multiplySparse for AVX-512.
func multiplyListed(s *scratch, m, n, k int, a, b operand, c []float32, ldc int, accumulate bool, e Epilogue, j0 int) {
	columns := evenly(n, listN)
	terms := evenly(k, min(listK, listFloats/listWidth(columns)))
	for j := 0; j < n; j += columns {
		nb := min(columns, n-j)
		for p := 0; p < k; p += terms {
			kb := min(terms, k-p)
			load := accumulate || p > 0
			if done := s.listed(m, nb, kb, a.from(0, p), b.from(p, j), c[j:], ldc, load); done < m {
				multiplyWide(s, m-done, nb, kb, a.from(done, p), b.from(p, j), c[done*ldc+j:], ldc, load, Epilogue{}, 0)
			}
		}
		e.apply(c[j:], m, nb, ldc, j0+j)
	}
}

// listed computes rows of C from one block of B, and returns their number. It stops where the zeros may matter.
func (s *scratch) listed(m, n, k int, a, b operand, c []float32, ldc int, load bool) int {
	l := &s.lists
	l.width = listWidth(n)
	for i := range l.masks {
		l.masks[i] = 1<<min(max(n-i*tileN, 0), tileN) - 1
	}
	if !s.packListed(n, k, b) {
		return 0
	}
	_ = c[(m-1)*ldc+n-1]
	for i := 0; i < m; i += listM {
		rows := min(listM, m-i)
		block := a.from(i, 0)
		if a.col != 1 {
			const stride = listK + tileN
			packRows(s.a[:], block.data, a.col, k, rows, stride)
			block = operand{data: s.a[:], row: stride}
		}
		listTerms(l, &block.data[0], block.row, rows, k)
		if done := addListed(l, &s.b[0], &c[i*ldc], ldc, rows, load); done < rows {
			return i + done
		}
	}
	return m
}

// packListed packs a block of B, and reports whether it is finite.
func (s *scratch) packListed(n, k int, b operand) bool {
	if b.col == 1 {
		return copyListed(&s.lists, &s.b[0], &b.data[0], b.row, k)
	}
	packed := s.b[:k*s.lists.width]
	if n < s.lists.width {
		clear(packed)
	}
	packRows(s.b[:], b.data, b.col, n, k, s.lists.width)
	sum := kernel.Sum(packed)
	return sum-sum == 0
}
