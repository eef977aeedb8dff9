//go:build !linux

package processes

func useHugePages() {}
