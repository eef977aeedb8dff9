package gemm

import "github.com/fathom-train/fathom/compute/kernel"

// The micro-kernel that leaves out zeros keeps bandN sums of one row of C in registers. It reads a row of B for every
// term, so it takes a panel of panelK rows at a time, which stays in L1. panelsK terms of A are packed together.
const (
	bandN   = 5 * tileN
	panelK  = 64
	panelsK = 7 * panelK
)

// bands are B [k, n] as matrices [k, bandN], one behind the other. Columns behind the last one are filler.
type bands struct {
	data []float32
	n, k int
	// finite says that every element times 0 is 0.
	finite bool
}

func bandsOf(n int) int { return (n + bandN - 1) / bandN }

// packBands packs b [k, n] into dst.
func packBands(dst []float32, b operand, n, k int) bands {
	dst = dst[:bandsOf(n)*bandN*k]
	clear(dst[n/bandN*bandN*k:]) // what was there may be infinite
	pack(dst, b.transposed(), n, k, bandN)
	sum := kernel.Sum(dst)
	return bands{data: dst, n: n, k: k, finite: sum-sum == 0}
}

// at is row p of the bands from column j on.
func (r bands) at(p, j int) *float32 { return &r.data[(j/bandN*r.k+p)*bandN+j%bandN] }

// behind is the panel after that which begins with row p of the band of column j.
func (r bands) behind(p, j int) *float32 {
	return &r.data[min(j*r.k+min(p+panelK, r.k)*bandN, len(r.data)-1)]
}

// sparse computes up to mBlock rows of C, or adds to them, from up to panelsK columns of A and the rows of the bands
// that begin at from.
//
// A term 0*b changes a sum only if b is not finite, or if it turns -0 into +0. Then the sum without it is -0 to the end,
// or both become the same again. So sums that end as -0 are computed once more, with all terms.
func (r bands) sparse(s *scratch, m, from, k int, a operand, c []float32, ldc int, load bool) {
	panels := (k + panelK - 1) / panelK
	pack(s.a[:], a.transposed(), k, m, panelK) // [panels, m, panelK]
	termsVector(&s.terms[0], &s.a[0], panels*m)
	sums, next := s.sums[:m*bandN], nextBlock(a, m, k)
	for j := 0; j < r.n; j += bandN {
		cols := min(bandN, r.n-j)
		add := func(all bool) {
			if !load || cols < bandN {
				clear(sums)
			}
			if load {
				copyRows(sums, bandN, c[j:], ldc, m, cols)
			}
			for p := range panels {
				there, always := ^uint64(0)>>max(0, (p+1)*panelK-k), uint64(0)
				if all {
					always = there
				}
				b, i := r.at(from+p*panelK, j), 0
				ahead, stride := &c[min(j+bandN, r.n-1)], ldc
				if p > 0 {
					ahead, stride = next.piece(r.behind(from+p*panelK, j))
				} else if !load {
					ahead = &c[j]
				}
				if wide() && m > 1 {
					panelWide(m/2, &s.a[p*m*panelK], &s.terms[p*m], there, always, b, &sums[0], ahead, stride)
					i = m &^ 1
				}
				if i < m {
					panelVector(m-i, &s.a[(p*m+i)*panelK], &s.terms[p*m+i], there, always, b, &sums[i*bandN], ahead, stride)
				}
			}
		}
		if add(false); !r.finite || unusualVector(&sums[0], len(sums)) {
			add(true)
			for i, v := range sums {
				sums[i] = kernel.Canonical(v)
			}
		}
		copyRows(c[j:], ldc, sums, bandN, m, cols)
	}
}

// coming is a block of A as it is stored. It is fetched piece by piece while the one before is multiplied, because packing
// it would otherwise wait for memory.
type coming struct {
	data                     []float32
	stride, rows, cols, i, j int
}

// nextBlock returns the [m, k] block below that which a begins with.
func nextBlock(a operand, m, k int) coming {
	data := a.data[min(m*a.row, len(a.data)):]
	if a.col == 1 {
		return coming{data: data, stride: a.row, rows: m, cols: k}
	}
	return coming{data: data, stride: a.col, rows: k, cols: m}
}

// piece returns the next mBlock rows of bandN elements, or a panel of B if there are no more.
func (c *coming) piece(panel *float32) (first *float32, stride int) {
	at := c.i*c.stride + c.j
	if c.i >= c.rows || at >= len(c.data) {
		return panel, bandN
	}
	if c.j += bandN; c.j >= c.cols {
		c.i, c.j = c.i+mBlock, 0
	}
	return &c.data[at], c.stride
}

// tiles is sparse with all terms, for rows that fill whole tiles. A is read in place.
func (r bands) tiles(s *scratch, m, from, k int, a operand, c []float32, ldc int, load bool) {
	j := 0
	for ; j+tileN <= r.n; j += tileN {
		tilesDirectVector(m/tileM, k, &a.data[0], a.row, a.col, r.at(from, j), bandN, &c[j], ldc, load)
	}
	if j < r.n {
		copyRows(s.sums[:], tileN, c[j:], ldc, m, r.n-j)
		tilesDirectVector(m/tileM, k, &a.data[0], a.row, a.col, r.at(from, j), bandN, &s.sums[0], tileN, load)
		copyRows(c[j:], ldc, s.sums[:], tileN, m, r.n-j)
	}
}

// multiply computes C from A [m, k] and the rows of the bands that begin at from. Unless these are the first ones, it
// adds to C.
func (r bands) multiply(s *scratch, m, from, k int, a operand, c []float32, ldc int, e Epilogue) {
	dense := m >= tileM && bandCost(m, r.n, k, a) >= 1
	step := evenly(k, panelsK)
	for i := 0; i < m; i += mBlock {
		rows, tiled := min(mBlock, m-i), 0
		if dense {
			tiled = rows / tileM * tileM
		}
		for p := 0; p < k; p += step {
			kb := min(step, k-p)
			if tiled > 0 {
				r.tiles(s, tiled, from+p, kb, a.from(i, p), c[i*ldc:], ldc, from+p > 0)
			}
			if tiled < rows {
				r.sparse(s, rows-tiled, from+p, kb, a.from(i+tiled, p), c[(i+tiled)*ldc:], ldc, from+p > 0)
			}
		}
		e.apply(c[i*ldc:], rows, r.n, ldc, 0)
	}
}

// copyRows copies a [rows, cols] matrix between two strides.
func copyRows(dst []float32, to int, src []float32, from, rows, cols int) {
	if kernel.SIMD() && rows > 0 && cols > 0 && cols%16 == 0 {
		_, _ = dst[(rows-1)*to+cols-1], src[(rows-1)*from+cols-1]
		copyRowsVector(&dst[0], to, &src[0], from, rows, cols/16)
		return
	}
	for i := range rows {
		copy(dst[i*to:i*to+cols], src[i*from:])
	}
}
