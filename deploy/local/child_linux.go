package local

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// childAttributes puts a child into a process group of its own and has the
// kernel kill it when its parent dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// childSlack is how late the kernel may end a sleep of the children, instead of 50 µs. The
// thread with which Go watches a process sleeps for 20 µs at a time while there is work,
// and with many processes on few processors these wake-ups took a tenth of them.
const childSlack = 200 * time.Microsecond

// easeTimers gives childSlack to the children that the calling thread makes from now on.
// Where the kernel does not allow it, they are as before.
func easeTimers() (restore func()) {
	set := func(slack time.Duration) { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) }
	set(childSlack)
	return func() { set(0) } // what the thread began with
}

// newMemory returns an empty file in memory. It has no name, so only the processes that inherit it can read it, and it ends with them.
func newMemory() (*os.File, error) {
	fd, err := unix.MemfdCreate("fathom", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "shared memory")
	if err := file.Chmod(0o600); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
