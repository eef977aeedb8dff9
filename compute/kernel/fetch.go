//go:build amd64 || arm64

package kernel

// FetchSlices asks the processor to bring some slices into its second-level cache.
//
//go:noescape
func FetchSlices(slices [][]float32)
