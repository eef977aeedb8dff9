package gemm

// tilesSlim computes slimN columns of m rows of C, or adds to them, except for the first kept columns. The operands are as
// for tilesDirectVector.
//
//go:noescape
func tilesSlim(m, k int, a *float32, row, col int, b *float32, ldb int, c *float32, ldc, kept int, load bool)
