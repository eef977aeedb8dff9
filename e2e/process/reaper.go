package process

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
)

// A test binary that times out or is killed runs no cleanups. So all its descendants inherit a mark in their environment,
// and a second process, the reaper, kills those that are left when its pipe from the test binary closes.

// MarkVariable has the mark. A test that gives a process a new environment passes it on.
const MarkVariable = "FATHOM_TEST_MARK"

const reaperCommand = "reap"

// mark is the entry of the environment.
var mark = MarkVariable + "=" + rand.Text()

// startReaper returns the pipe.
func startReaper() (io.Closer, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	reaper := exec.Command(self, reaperCommand, mark)
	reaper.Env = []string{} // so that the reaper of a test that has started this one spares it
	pipe, err := reaper.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := reaper.Start(); err != nil {
		return nil, err
	}
	return pipe, os.Setenv(MarkVariable, mark[len(MarkVariable)+1:])
}

// reap is the reaper's process. Without /proc it finds nothing.
func reap(mark string) {
	signal.Ignore(os.Interrupt, syscall.SIGQUIT, syscall.SIGTERM) // which reach the whole process group
	_, _ = io.Copy(io.Discard, os.Stdin)                          // any end of the pipe counts
	for killed := map[int]bool{}; ; {                             // a process may start another before it is killed
		before := len(killed)
		files, _ := filepath.Glob("/proc/[0-9]*/environ") // the pattern is valid
		for _, file := range files {
			env, _ := os.ReadFile(file) // empty if the process has ended or is another user's
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			if err == nil && bytes.Contains(env, []byte(mark)) && syscall.Kill(pid, syscall.SIGKILL) == nil {
				killed[pid] = true
			}
		}
		if len(killed) == before {
			return
		}
	}
}
