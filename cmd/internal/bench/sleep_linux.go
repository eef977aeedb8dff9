package bench

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"
)

// sleepExactly sleeps in the kernel: the timers of Go are late by up to a millisecond where little else happens, which
// would count as latency of the server. Go does not know of it: taking the processor away from who sleeps, again and
// again, costs it more than all that is sent.
func sleepExactly(d time.Duration) {
	for left := syscall.NsecToTimespec(int64(d)); d > 0; {
		if _, _, err := syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&left)), uintptr(unsafe.Pointer(&left)), 0); err != syscall.EINTR {
			return
		}
		runtime.Gosched() // who has woken it wants the processor
	}
}
