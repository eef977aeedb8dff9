// Package process starts the real program for tests, as processes of its own.
package process

import (
	"bytes"
	"os/exec"
	"testing"
	"time"
)

// Limit is when something has failed that does not come; it says nothing of how fast
// anything is.
const Limit = 5 * time.Minute

// Process is a process of a test, which ends with it at the latest.
type Process struct {
	Cmd            *exec.Cmd
	Stdout, Stderr bytes.Buffer
	Done           chan struct{} // closed when it has ended

	t *testing.T
}

// Start starts the command.
func Start(t *testing.T, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, Done: make(chan struct{}), t: t}
	cmd.Stdout, cmd.Stderr = &p.Stdout, &p.Stderr
	// What tests train is nothing that the user of this machine wants in a list.
	cmd.Env = append(cmd.Environ(), mark, "FATHOM_RUNS="+t.TempDir())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.Done)
		_ = cmd.Wait() // the exit code is read from ProcessState
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		<-p.Done
		if t.Failed() {
			t.Logf("stderr of %v:\n%s", cmd.Args[1:], Tail(p.Stderr.String(), 2000))
		}
	})
	return p
}

// Wait returns the exit code.
func (p *Process) Wait(limit time.Duration) int {
	p.t.Helper()
	select {
	case <-p.Done:
	case <-time.After(limit):
		p.t.Fatalf("%v has not ended after %v", p.Cmd.Args[1:], limit)
	}
	return p.Cmd.ProcessState.ExitCode()
}

// CLI runs a command of fathom that ends by itself and returns what it printed.
func CLI(t *testing.T, want int, args ...string) (stdout, stderr string) {
	t.Helper()
	p := Start(t, exec.Command(Binary(t), args...))
	if code := p.Wait(Limit); code != want {
		t.Fatalf("%v: exit code %d, want %d\n%s", args, code, want, p.Stderr.String())
	}
	return p.Stdout.String(), p.Stderr.String()
}

// Tail is the end of a text that may be long.
func Tail(s string, n int) string {
	if len(s) > n {
		return "..." + s[len(s)-n:]
	}
	return s
}
