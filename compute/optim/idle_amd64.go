package optim

// idleVector is Direction with a gradient of zero, and moveGroup, for n elements in groups. It returns how many it has moved:
// it stops at a group that needs norms, with its moments updated and its direction in u. It leaves NaNs as they come.
//
//go:noescape
func idleVector(u, w, m, v *float32, group, n int, f *stepFactors, usualRate float32, greatest uint32) int
