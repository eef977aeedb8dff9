package gemm

// tileWide32 computes tiles of C side by side, strips of them, each of up to
// wideM rows and wideN columns, of which mask has a bit of those that exist.
// Every element is the chain over k, from 0 or, with load, from C. Element (i, p)
// of A is at a[i*row+p*col]; row p of tile s of B begins at b[s*step+p*ldb].
// All wideM rows of A and all columns of B are read, whether they exist or not.
//
//go:noescape
func tileWide32(strips, rows, k int, a *float32, row, col int, b *float32, ldb, step int, c *float32, ldc int, mask uint32, load bool)

// tileWide16 is tileWide32 for tiles of wideHalf columns.
//
//go:noescape
func tileWide16(strips, rows, k int, a *float32, row, col int, b *float32, ldb, step int, c *float32, ldc int, mask uint32, load bool)

// chainsVector continues the sixteen chains c, or begins them without load, over
// k elements of x and of sixteen rows of b, which are stride apart, less than wideFar.
//
//go:noescape
func chainsVector(k int, x, b *float32, stride int, c *float32, load bool)

// transposeWide sets dst[p*width+r] to src[r*stride+p], for sixteen rows r and k
// columns p. stride is less than wideFar.
//
//go:noescape
func transposeWide(dst *float32, width int, src *float32, stride, k int)

// copyColumns sets dst[p*width+r] to src[p*stride+r] for the r that mask has a
// bit of and to 0 for the others, 16 of them or, if width is more than that, 32,
// for one p below k after the other.
//
//go:noescape
func copyColumns(dst *float32, width int, src *float32, stride, k int, mask uint32)

// panelWide is panelVector for pairs of rows. The five sums of one row would leave the multipliers waiting for them.
//
//go:noescape
func panelWide(pairs int, a *float32, terms *uint64, there, always uint64, b, sums, ahead *float32, stride int)

// listTerms lists the terms of rows of A, of k elements each.
//
//go:noescape
func listTerms(l *lists, a *float32, lda, rows, k int)

// addListed computes the listed rows of C, or with load adds to them. It stops before a row that would get a -0 or a NaN,
// and returns how many it has stored.
//
//go:noescape
func addListed(l *lists, b, c *float32, ldc, rows int, load bool) int

// copyListed packs k rows of B, and reports whether the sums of their columns are finite.
//
//go:noescape
func copyListed(l *lists, dst, b *float32, ldb, k int) bool

// tilesBroad computes broad tiles of C, one below the other, or with load adds to them.
//
//go:noescape
func tilesBroad(call *broadCall)
