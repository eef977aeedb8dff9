package scheduling

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"unsafe"
)

// roundRobin is SCHED_RR, which syscall does not name.
const roundRobin = 2

// RealTime lets this process run before those of normal priority: all its threads, and those that they start, get
// the lowest priority of real time. The system must permit it.
func RealTime() error {
	for {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		changed := false
		for _, t := range threads {
			id, err := strconv.Atoi(t.Name())
			if err != nil {
				return err
			}
			if policy, _, e := syscall.Syscall(syscall.SYS_SCHED_GETSCHEDULER, uintptr(id), 0, 0); e != 0 || policy == roundRobin {
				continue // it has ended, or is done
			}
			priority := int32(1)
			_, _, e := syscall.Syscall(syscall.SYS_SCHED_SETSCHEDULER, uintptr(id), roundRobin, uintptr(unsafe.Pointer(&priority)))
			if e != 0 && !errors.Is(e, syscall.ESRCH) { // it has ended
				return fmt.Errorf("real-time priority: %w: it needs the capability SYS_NICE, or a limit RTPRIO of 1", e)
			}
			changed = true
		}
		if !changed { // else a thread of normal priority may have started another one meanwhile
			return nil
		}
	}
}
