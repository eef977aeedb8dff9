//go:build !linux

package scheduling

// Calm is for Linux.
func Calm() {}
