//go:build !amd64

package optim

func idleVector(u, w, m, v *float32, group, n int, f *stepFactors, usualRate float32, greatest uint32) int {
	panic("compute/optim: BUG: idleVector is for amd64")
}
