//go:build !amd64

package gemm

// wide is false on this platform, so none of these is reached.

const noVector = "gemm: BUG: no vector code"

func tileWide32(strips, rows, k int, a *float32, row, col int, b *float32, ldb, step int, c *float32, ldc int, mask uint32, load bool) {
	panic(noVector)
}

func tileWide16(strips, rows, k int, a *float32, row, col int, b *float32, ldb, step int, c *float32, ldc int, mask uint32, load bool) {
	panic(noVector)
}

func chainsVector(k int, x, b *float32, stride int, c *float32, load bool) { panic(noVector) }

func transposeWide(dst *float32, width int, src *float32, stride, k int) { panic(noVector) }

func copyColumns(dst *float32, width int, src *float32, stride, k int, mask uint32) { panic(noVector) }

func tileThin(rows, k int, a *float32, row int, b *float32, ldb int, rest *float32, ldrest int, c, crest *float32, ldc int, mask uint32, load bool) {
	panic(noVector)
}

func panelWide(pairs int, a *float32, terms *uint64, there, always uint64, b, sums, ahead *float32, stride int) {
	panic(noVector)
}

func listTerms(l *lists, a *float32, lda, rows, k int) {
	panic(noVector)
}

func addListed(l *lists, b, c *float32, ldc, rows int, load bool) int {
	panic(noVector)
}

func copyListed(l *lists, dst, b *float32, ldb, k int) bool {
	panic(noVector)
}

func tilesBroad(call *broadCall) {
	panic(noVector)
}
