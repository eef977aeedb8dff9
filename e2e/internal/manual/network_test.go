//go:build linux

package manual

import (
	"errors"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// enterNetwork gives the test's goroutine, and the processes that it starts, a network with only the loopback interface.
// It reports whether that is permitted.
func enterNetwork(t *testing.T) bool {
	t.Helper()
	runtime.LockOSThread() // for good, so that the thread ends with the test
	err := unix.Unshare(unix.CLONE_NEWNET)
	if errors.Is(err, unix.EPERM) {
		runtime.UnlockOSThread()
		return false
	}
	if err != nil {
		t.Fatal(err)
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(socket)
	up, err := unix.NewIfreq("lo")
	if err == nil {
		up.SetUint16(unix.IFF_UP)
		err = unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, up)
	}
	if err != nil {
		t.Fatal(err)
	}
	return true
}
