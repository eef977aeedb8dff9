//go:build amd64 || arm64

package optim

// loadVector and storeVector move n numbers of each row, at least transposed.
//
//go:noescape
func loadVector(block *perRow, rows *[BlockRows][]float32, n int)

//go:noescape
func storeVector(block *perRow, rows *[BlockRows][]float32, n int)
