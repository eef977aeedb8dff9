package optim

import "github.com/fathom-train/fathom/compute/kernel"

func skipVector(c *columnLanes, k *constantLanes, f *gapLanes) {
	if kernel.Path() == kernel.AVX512 {
		skipAVX512(c, k, f)
	} else {
		skipAVX2(c, k, f)
	}
}

func stepVector(c *columnLanes, k *constantLanes, f *updateLanes) {
	if kernel.Path() == kernel.AVX512 {
		stepAVX512(c, k, f)
	} else {
		stepAVX2(c, k, f)
	}
}

//go:noescape
func skipAVX2(c *columnLanes, k *constantLanes, f *gapLanes)

//go:noescape
func skipAVX512(c *columnLanes, k *constantLanes, f *gapLanes)

//go:noescape
func stepAVX2(c *columnLanes, k *constantLanes, f *updateLanes)

//go:noescape
func stepAVX512(c *columnLanes, k *constantLanes, f *updateLanes)
