package client

import "golang.org/x/sys/unix"

// moved returns the bytes that the other side has sent or acknowledged, or 0 if that is unknown. Counting writes would not
// do, because the kernel buffers megabytes.
func (c *connection) moved() (bytes uint64) {
	socket := c.socket.Load()
	if socket == nil {
		return 0
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { // a closed socket moves nothing
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			bytes = info.Bytes_acked + info.Bytes_received
		}
	})
	return bytes
}
