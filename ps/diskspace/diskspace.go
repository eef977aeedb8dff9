// Package diskspace tells how much a file system can still take.
package diskspace

import "syscall"

// Free returns how many bytes an unprivileged process may write to the file system of dir. known is false if the file system
// reports no size, as some network mounts do. Then only a failed write shows that it is full.
func Free(dir string) (bytes uint64, known bool) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil || s.Blocks == 0 {
		return 0, false
	}
	return s.Bavail * uint64(s.Bsize), true
}
