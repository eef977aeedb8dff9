//go:build amd64 || arm64

package gemm

// rowVector is rowPortable for rowN columns.
//
//go:noescape
func rowVector(k int, x, b *float32, stride int, c *float32, load bool)

// tilesDirectVector computes full tiles of C, one below the other, or adds to
// them, from operands that are not packed: element (i, p) of A at a[i*row+p*col],
// row p of B at b[p*ldb:].
//
//go:noescape
func tilesDirectVector(tiles, k int, a *float32, row, col int, b *float32, ldb int, c *float32, ldc int, load bool)

// panelVector adds to sums [rows, bandN] the product of a [rows, panelK] and b [panelK, bandN]: of row i the terms
// that have a bit in terms[i]&there | always. NaNs are left as they come.
// On x86 it meanwhile prefetches as many rows of bandN elements, from ahead on and stride apart.
//
//go:noescape
func panelVector(rows int, a *float32, terms *uint64, there, always uint64, b, sums, ahead *float32, stride int)

// termsVector sets a bit for every element of a [rows, panelK] that is not 0.
//
//go:noescape
func termsVector(terms *uint64, a *float32, rows int)

// unusualVector reports whether one of n elements, a positive multiple of 16, is -0 or NaN.
//
//go:noescape
func unusualVector(x *float32, n int) bool
