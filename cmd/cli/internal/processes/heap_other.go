//go:build !linux

package processes

// UseHugePages does nothing, because only Linux gives them on request.
func UseHugePages() {}
