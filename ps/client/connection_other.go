//go:build !linux

package client

// moved is known only on Linux.
func (c *connection) moved() uint64 { return 0 }
