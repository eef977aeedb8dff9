package optim

//go:noescape
func skipVector(c *columnLanes, k *constantLanes, f *gapLanes)

//go:noescape
func stepVector(c *columnLanes, k *constantLanes, f *updateLanes)
