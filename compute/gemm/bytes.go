package gemm

import (
	"fmt"
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
)

// Products of bytes. Each row of A and each column of B is rounded to small integers with a scale of its own (bytes_round.go).
// Sums of integers are exact, so every instruction set gives the same bits, in whatever order it adds. After each chunk of terms,
// one fused multiply-add scales the sum and adds it to C. Only the payload of a NaN may differ between processors.

const (
	// byteMax is the largest magnitude of a rounded number. The instructions want an unsigned A, so its bytes have byteMax added.
	// With 45, the sum of eight terms fits into 16 bits, and AVX2 needs five multiplications for what would otherwise take eight.
	byteMax = 45
	// A word has four consecutive terms of a line, and the kernels take a group of four words at a time.
	wordTerms, groupTerms = 4, 16
	// ByteStrip is how many lines have their words side by side.
	ByteStrip = 16
	// wordStep is the distance between two words of a line.
	wordStep = ByteStrip * wordTerms
	// chunkGroups is the most groups in one integer sum. It is part of the result, and keeps a panel of B in L1.
	chunkGroups = 16
	// A kernel computes a panel of C of up to this size, in tiles of byteTileM rows.
	bytePanelM, bytePanelN, byteTileM = 128, 4 * ByteStrip, 4
)

// Bytes is a rounded operand. Its lines are the rows of A or the columns of B. Lines and terms are padded to multiples of 16.
type Bytes struct {
	lines, terms int
	// data is [strips][words][ByteStrip lines][wordTerms].
	data   []int8
	scales []float32
	// offset is added to every byte: byteMax in A, and 0 in B.
	offset int8
}

// padded rounds up to whole strips, or whole groups.
func padded(n int) int { return (n + ByteStrip - 1) / ByteStrip * ByteStrip }

// stripBytes is the distance between two strips.
func (b *Bytes) stripBytes() int { return padded(b.terms) * ByteStrip }

// at returns the place of a term of a line.
func (b *Bytes) at(line, term int) int {
	return line/ByteStrip*b.stripBytes() + term/wordTerms*wordStep + line%ByteStrip*wordTerms + term%wordTerms
}

// ByteProduct is C = A B + Add, followed by ReLU if that is set. C has a row for each line of A, and a column for each line of B.
type ByteProduct struct {
	A, B *Bytes
	C    []float32
	// Add is empty, one row that is added to all rows, or C itself.
	Add  []float32
	ReLU bool
}

// Rows computes the rows [lo, hi) of C on up to the given number of threads. lo is a multiple of ByteStrip.
func (p ByteProduct) Rows(lo, hi, threads int) { p.rows(chosenByteKernel(), lo, hi, threads) }

func (p ByteProduct) rows(k byteKernel, lo, hi, threads int) {
	a, b := p.A, p.B
	if a.terms != b.terms || a.offset == 0 || b.offset != 0 || lo%ByteStrip != 0 || hi > a.lines || len(p.C) != a.lines*b.lines {
		panic(fmt.Sprintf("gemm: BUG: rows [%d, %d) of bytes [%d, %d] times [%d, %d] in %d elements", lo, hi, a.lines, a.terms, b.terms, b.lines, len(p.C)))
	}
	panels := (b.lines + bytePanelN - 1) / bytePanelN
	threads = min(threads, ByteThreads((hi-lo)*a.terms*b.lines))
	parallel.Divide(threads, panels, bytePanels{p, k, lo, hi}, bytePanels.compute)
}

// ByteThreads returns how many threads are worth waking for a number of multiplications of bytes.
func ByteThreads(multiplications int) int {
	return max(1, min(parallel.Threads(), multiplications/parallelWork))
}

// bytePanels are the rows [lo, hi) of a product.
type bytePanels struct {
	ByteProduct
	kernel byteKernel
	lo, hi int
}

// compute takes the columns of the panels [from, to).
func (p bytePanels) compute(from, to int) {
	n := p.B.lines
	for i := p.lo; i < p.hi; i += bytePanelM {
		for j := from * bytePanelN; j < min(n, to*bytePanelN); j += bytePanelN {
			p.panel(i, j, min(bytePanelM, p.hi-i), min(bytePanelN, n-j))
		}
	}
}

// zeroRow is added where a product has nothing to add.
var zeroRow [bytePanelN]float32

// panel computes the part of C that begins in row i and column j.
func (p *bytePanels) panel(i, j, rows, cols int) {
	n := p.B.lines
	c := p.C[i*n+j:]
	t := byteTiles{c: c, cRow: n, add: zeroRow[:], rows: (rows + byteTileM - 1) / byteTileM * byteTileM, strips: padded(cols) / ByteStrip}
	addedRows := 1
	switch len(p.Add) {
	case 0:
	case n:
		t.add = p.Add[j:]
	default:
		t.add, t.addRow, addedRows = p.Add[i*n+j:], n, rows
	}
	if t.rows == rows && cols%ByteStrip == 0 {
		p.sum(t, i, j)
		return
	}
	// The tiles reach over the edge of C.
	s := scratches.Get().(*scratch)
	defer scratches.Put(s)
	added, edge := s.a[:bytePanelM*bytePanelN], s.sums[:bytePanelM*bytePanelN]
	copyRows(added, bytePanelN, t.add, t.addRow, addedRows, cols)
	t.c, t.cRow = edge, bytePanelN
	t.add, t.addRow = added, min(t.addRow, 1)*bytePanelN
	p.sum(t, i, j)
	copyRows(c, n, edge, bytePanelN, rows, cols)
}

// sum takes the tiles of a panel through all chunks of terms.
func (p *bytePanels) sum(t byteTiles, i, j int) {
	a, b := p.A, p.B
	t.aScales, t.bScales, t.stripBytes = a.scales[i:], b.scales[j:], a.stripBytes()
	t.floor = float32(math.Inf(-1))
	groups := padded(a.terms) / groupTerms
	chunk := evenly(groups, chunkGroups)
	for g := 0; g < groups; g += chunk {
		t.a, t.b = a.data[a.at(i, g*groupTerms):], b.data[b.at(j, g*groupTerms):]
		t.groups = min(chunk, groups-g)
		if p.ReLU && g+t.groups == groups {
			t.floor = 0
		}
		p.kernel.multiply(&t)
		t.add, t.addRow = t.c, t.cRow
	}
}

// byteTiles is a call of a kernel: c = max(floor, sums * scales + add), for whole tiles and up to four strips.
type byteTiles struct {
	a, b             []int8
	aScales, bScales []float32
	c, add           []float32
	// cRow and addRow are strides, and stripBytes is the same in both operands.
	cRow, addRow, stripBytes int
	rows, strips, groups     int
	floor                    float32
}

// multiplyPortable defines what the kernels compute.
func (t *byteTiles) multiplyPortable() {
	for i := range t.rows {
		a := t.a[i/ByteStrip*t.stripBytes+i%ByteStrip*wordTerms:]
		for strip := range t.strips {
			sums := stripSums(a, t.b[strip*t.stripBytes:], t.groups*groupTerms/wordTerms)
			for line, sum := range sums {
				j := strip*ByteStrip + line
				v := kernel.FMA(float32(sum), t.aScales[i]*t.bScales[j], t.add[i*t.addRow+j])
				t.c[i*t.cRow+j] = max(v, t.floor)
			}
		}
	}
}

// stripSums multiplies the first words of a line of A with a strip of B.
func stripSums(a, b []int8, words int) (sums [ByteStrip]int32) {
	for w := range words {
		x, y := (*[wordTerms]int8)(a[w*wordStep:]), (*[wordStep]int8)(b[w*wordStep:])
		x0, x1, x2, x3 := int32(x[0])-byteMax, int32(x[1])-byteMax, int32(x[2])-byteMax, int32(x[3])-byteMax
		for j := range sums {
			sums[j] += x0*int32(y[4*j]) + x1*int32(y[4*j+1]) + x2*int32(y[4*j+2]) + x3*int32(y[4*j+3])
		}
	}
	return sums
}
