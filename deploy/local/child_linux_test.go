package local

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

func TestChildrenHaveEasyTimers(t *testing.T) {
	l := newLauncher()
	defer l.close()
	var out strings.Builder
	cmd := exec.Command("cat", "/proc/self/timerslack_ns")
	cmd.Stdout = &out
	if err := l.start(cmd); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || strings.TrimSpace(out.String()) != "200000" {
		t.Errorf("a child's timers may be late by %q ns, %v", out.String(), err)
	}
}

func TestTheSharedMemoryHasNoNameAndIsOnlyForItsUser(t *testing.T) {
	memory, err := newMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer memory.Close()
	info, err := memory.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if links := info.Sys().(*syscall.Stat_t).Nlink; links != 0 || info.Mode().Perm() != 0o600 {
		t.Errorf("the memory has %d names and the mode %v", links, info.Mode())
	}
}
