//go:build !amd64

package gemm

func tilesSlim(m, k int, a *float32, row, col int, b *float32, ldb int, c *float32, ldc, kept int, load bool) {
	panic(noVector)
}
