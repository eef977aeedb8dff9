//go:build !linux

package scheduling

import "errors"

// RealTime is for Linux.
func RealTime() error { return errors.New("real-time priority is for Linux") }
