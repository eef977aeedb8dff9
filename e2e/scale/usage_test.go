//go:build linux

package scale

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fathom-train/fathom/e2e/process"
)

// usage is what the kernel has counted for a process, in bytes and seconds.
type usage struct {
	read, written  int64 // files and sockets, but not mapped files
	received, sent int64 // on the TCP connections that are open
	peak           int64 // of resident memory
	anonymous      int64 // the resident memory that no file backs
	cpu            float64
}

// since is what was used after an earlier look. The peak stays that of the whole life.
func (u usage) since(before usage) usage {
	return usage{u.read - before.read, u.written - before.written, u.received - before.received, u.sent - before.sent, u.peak, u.anonymous, u.cpu - before.cpu}
}

func (u usage) String() string {
	return fmt.Sprintf("read %.1f MB, written %.1f MB, received %.1f MB, sent %.1f MB, peak %.0f MB, %.1f CPU s",
		mb(u.read), mb(u.written), mb(u.received), mb(u.sent), mb(u.peak), u.cpu)
}

func mb(bytes int64) float64 { return float64(bytes) / 1e6 }

func usageOf(t *testing.T, pid int) (u usage) {
	t.Helper()
	// number returns the word that comes so many words after a text in a file of the process.
	number := func(file, after string, words int) int64 {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
		must(t, err)
		_, rest, found := strings.Cut(string(text), after)
		if !found {
			t.Fatalf("process %d has ended: its %s has no %s", pid, file, after)
		}
		n, err := strconv.ParseInt(strings.Fields(rest)[words], 10, 64)
		must(t, err)
		return n
	}
	u.read, u.written, u.peak = number("io", "rchar:", 0), number("io", "wchar:", 0), number("status", "VmHWM:", 0)<<10
	u.anonymous = number("status", "RssAnon:", 0) << 10
	u.cpu = float64(number("stat", ") ", 11)+number("stat", ") ", 12)) / 100

	child, err := unix.PidfdOpen(pid, 0)
	must(t, err)
	defer unix.Close(child)
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	must(t, err)
	for _, f := range files {
		if to, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%s", pid, f.Name())); !strings.HasPrefix(to, "socket:") {
			continue
		}
		theirs, err := strconv.Atoi(f.Name())
		must(t, err)
		fd, err := unix.PidfdGetfd(child, theirs, 0)
		if err == unix.EBADF { // closed meanwhile
			continue
		}
		must(t, err)
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil { // else it is not TCP
			u.received += int64(info.Bytes_received)
			u.sent += int64(info.Bytes_acked)
		}
		unix.Close(fd)
	}
	return u
}

// measure runs a command of fathom that must succeed, with more variables in its environment.
// It returns the output, and what the process has used apart from received and sent.
func measure(t *testing.T, env []string, args ...string) (stdout string, u usage) {
	t.Helper()
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), process.Binary(t), args...)
	cmd.Env = append(append(cmd.Environ(), "FATHOM_RUNS="+t.TempDir(), "FATHOM_DATA_CACHE="+t.TempDir()), env...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	must(t, cmd.Start())
	// The counters of a process can be read until it is reaped.
	for unix.Waitid(unix.P_PID, cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", cmd.Process.Pid))
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %v\n%s", args, err, process.Tail(errs.String(), 2000))
	}
	must(t, err)
	_, err = fmt.Sscanf(string(counters), "rchar: %d\nwchar: %d", &u.read, &u.written)
	must(t, err)
	// Linux starts the peak of a child at that of its parent, so a test that measures it must stay small itself.
	u.peak = cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10
	u.cpu = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	return out.String(), u
}
