//go:build !amd64 && !arm64

package kernel

// FetchSlices does nothing on this processor.
func FetchSlices(slices [][]float32) {}
