package scheduling

import (
	"runtime"
	"sync"
	"syscall"
	"unsafe"
)

// Calm lets Go's scheduler look after this process every 10 ms. Whenever all its processors have been idle for a moment, as
// between two requests, a thread of the runtime (sysmon) looks every 20 µs for some time whether one has to be taken from
// a system call, and disturbs those that compute: a tenth of the time of a server and more. So one that is there
// besides is never idle: its goroutine sleeps, and Go does not know.
var Calm = sync.OnceFunc(func() {
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	go func() {
		for {
			// A signal ends it where the processor is needed, if only to collect garbage. With
			// GODEBUG=asyncpreemptoff=1 there is none, and Go waits until it is over.
			left := syscall.Timespec{Nsec: 10e6}
			syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&left)), 0, 0)
			runtime.Gosched()
		}
	}()
})
