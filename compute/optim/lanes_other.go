//go:build !amd64 && !arm64

package optim

// kernel.SIMD is false on this platform, so none of these is reached.

const noVector = "compute/optim: BUG: no vector code"

func skipVector(*columnLanes, *constantLanes, *gapLanes)    { panic(noVector) }
func stepVector(*columnLanes, *constantLanes, *updateLanes) { panic(noVector) }
func loadVector(*perRow, *[BlockRows][]float32, int)        { panic(noVector) }
func storeVector(*perRow, *[BlockRows][]float32, int)       { panic(noVector) }
