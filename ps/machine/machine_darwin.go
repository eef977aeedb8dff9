package machine

import "golang.org/x/sys/unix"

// installed returns the bytes of the machine's memory.
func installed() (uint64, error) { return unix.SysctlUint64("hw.memsize") }
