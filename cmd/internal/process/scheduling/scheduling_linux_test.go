package scheduling

import (
	"errors"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"testing"
)

// TestCalmLetsGoCollectGarbage: the goroutine that sleeps without Go's knowledge stops for it, or this test would not end.
func TestCalmLetsGoCollectGarbage(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	Calm()
	Calm()
	if now := runtime.GOMAXPROCS(0); now != before+1 {
		t.Errorf("%d processors became %d", before, now)
	}
	for range 5 {
		runtime.GC()
	}
}

// TestRealTime: every thread has the priority, or the error says what is missing.
func TestRealTime(t *testing.T) {
	if err := RealTime(); err != nil {
		if !errors.Is(err, syscall.EPERM) {
			t.Fatal(err)
		}
		t.Skip(err)
	}
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		if err != nil {
			t.Fatal(err)
		}
		if policy, _, e := syscall.Syscall(syscall.SYS_SCHED_GETSCHEDULER, uintptr(id), 0, 0); e == 0 && policy != roundRobin {
			t.Errorf("thread %d has policy %d", id, policy)
		}
	}
}
