package local

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/deploy/plan"
	"github.com/fathom-train/fathom/ps/machine"
)

// ParentVariable has the id of the process with which a child must end. The Python package sets it, too.
const ParentVariable = "FATHOM_PARENT"

// MemoryVariable has the file descriptor and the name of the memory that the processes of a cluster share, with a colon between them.
const MemoryVariable = "FATHOM_SHARED_MEMORY"

// exitInput is the exit code of a process whose input is wrong: starting it
// again cannot help.
const exitInput = 64

// pipeDelay is how long a dead process's pipes are read when something else
// holds them open.
const pipeDelay = 2 * time.Second

// member is one process of the plan over all of its restarts.
type member struct {
	cluster *Cluster
	process plan.Process
	log     *logFile
	// guestLog is nil unless the process has a guest.
	guestLog *logFile
	// ready is closed when the process serves for the first time, ended when it
	// is not kept running any more.
	ready, ended chan struct{}
	once         sync.Once // closes ready

	mu     sync.Mutex // guards all below
	cmd    *exec.Cmd  // running, or nil
	starts int
}

// openLogs opens the logs of the process and of its guest.
func (m *member) openLogs() (err error) {
	o := m.cluster.options
	m.log, err = openLog(LogFile(o.WorkDir, m.process.Name), o.LogBytesMax)
	if guest := m.process.Guest; guest != nil && err == nil {
		m.guestLog, err = openLog(LogFile(o.WorkDir, guest.Name), o.LogBytesMax)
	}
	return err
}

// logs returns the logs that are open.
func (m *member) logs() []*logFile {
	return slices.DeleteFunc([]*logFile{m.log, m.guestLog}, func(l *logFile) bool { return l == nil })
}

func (m *member) closeLogs() (err error) {
	for _, log := range m.logs() {
		err = errors.Join(err, log.close())
	}
	return err
}

// supervise keeps the process running until the cluster stops or gives it up.
func (m *member) supervise() {
	defer close(m.ended)
	o := m.cluster.options
	var deaths []time.Time // within the window
	delay := o.BackoffMin
	for {
		begun := time.Now()
		detail, final := m.runOnce()
		if m.cluster.isStopping() {
			return
		}
		if limit := m.limitMet(); limit != "" { // the next start would meet it too
			m.cluster.emit(Event{Process: m.process.Name, Kind: Failed, Detail: detail})
			m.cluster.fail(fmt.Errorf("%s: %s: %s", m.process.Name, detail, limit))
			return
		}
		now := time.Now()
		deaths = append(deaths, now)
		for now.Sub(deaths[0]) > o.RestartWindow {
			deaths = deaths[1:]
		}
		if final || !m.process.Restart || len(deaths) > o.RestartsMax {
			m.giveUp(detail, len(deaths))
			return
		}
		if now.Sub(begun) > o.BackoffMax {
			delay = o.BackoffMin // it was well in between
		}
		m.cluster.emit(Event{Process: m.process.Name, Kind: Died, Detail: detail})
		select {
		case <-time.After(delay):
		case <-m.cluster.stopping:
			return
		}
		delay = min(2*delay, o.BackoffMax)
	}
}

// limitMet names the resource limit that the process or its guest has died of, or is empty.
func (m *member) limitMet() (limit string) {
	for _, log := range m.logs() {
		limit = cmp.Or(limit, machine.LimitBehind(log.end()))
	}
	return limit
}

func (m *member) giveUp(detail string, deaths int) {
	if deaths > 1 {
		detail = fmt.Sprintf("%s, %d times within %v", detail, deaths, m.cluster.options.RestartWindow)
	}
	m.cluster.emit(Event{Process: m.process.Name, Kind: Failed, Detail: detail})
	m.cluster.fail(fmt.Errorf("%s: %s; the end of %s:\n%s", m.process.Name, detail, m.log.path, m.log.end()))
}

// runOnce starts the process and waits for its end. It says how it ended, and
// whether starting it again is pointless.
func (m *member) runOnce() (detail string, final bool) {
	cmd, err := m.start()
	if err != nil {
		if errors.Is(err, ErrStopped) {
			return "", true
		}
		return fmt.Sprintf("cannot be started: %v", err), false
	}
	killed := memoryKills()
	err = cmd.Wait()
	m.mu.Lock()
	m.cmd = nil
	m.mu.Unlock()
	m.cluster.account(m.process, cmd)
	if err == nil {
		return "ended unexpectedly with status 0", false
	}
	if code := cmd.ProcessState.ExitCode(); code >= 0 {
		return fmt.Sprintf("ended with status %d", code), code == exitInput
	}
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signal() == syscall.SIGKILL && memoryKills() > killed {
		return m.cluster.outOfMemory(), false
	}
	return "ended by " + cmd.ProcessState.String(), false
}

// start starts the process unless the cluster is being stopped. The check and
// the start are one step under mu, so that a stop sees every process.
func (m *member) start() (*exec.Cmd, error) {
	c := m.cluster
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.isStopping() {
		return nil, ErrStopped
	}
	args := m.process.CommandLine(func(node plan.Process) []string {
		return c.plan.Expand(node.Args, c.ports.address, DataDir(c.options.WorkDir, node.Name), CredentialsDir(c.options.WorkDir, node.Name))
	})
	cmd := exec.Command(c.options.Binary, args...)
	cmd.Env = append(cmd.Environ(), c.options.Env...)
	for _, e := range m.process.Env {
		name, _, _ := strings.Cut(e, "=")
		decided := func(set string) bool { return len(set) > len(name)+1 && strings.HasPrefix(set, name+"=") }
		if !slices.ContainsFunc(cmd.Env, decided) {
			cmd.Env = append(cmd.Env, e)
		}
	}
	if c.options.own {
		cmd.Env = append(withLateCollector(cmd.Env), fmt.Sprintf("%s=%d", ParentVariable, os.Getpid()))
	}
	if c.memory != nil {
		cmd.ExtraFiles = []*os.File{c.memory} // the first of these follows the three standard streams
		cmd.Env = append(cmd.Env, MemoryVariable+"=3:"+c.memoryName)
	}
	cmd.WaitDelay = pipeDelay
	m.starts++
	m.log.begin()
	again := m.starts > 1
	// The pid is set before the process can say that it is ready.
	pid := make(chan int, 1)
	watched := &readyWatcher{next: m.log, ready: func() { m.isReady(<-pid, again) }}
	cmd.Stdout, cmd.Stderr = watched, m.log
	if m.guestLog != nil { // standard output is the guest's, and the host says on standard error that both are ready
		cmd.Stdout, cmd.Stderr = m.guestLog, watched
	}
	if err := c.launch(cmd, m.process); err != nil {
		return nil, err
	}
	for _, log := range m.logs() {
		fmt.Fprintf(log, startNote+"%d, start %d\n", cmd.Process.Pid, m.starts)
	}
	pid <- cmd.Process.Pid
	m.cmd = cmd
	return cmd, nil
}

func (m *member) isReady(pid int, again bool) {
	kind := Ready
	if again {
		kind = Restarted
	}
	m.cluster.emit(Event{Process: m.process.Name, Kind: kind, PID: pid})
	m.once.Do(func() { close(m.ready) })
}

// signal sends a signal to the running process.
func (m *member) signal(s syscall.Signal) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cmd == nil {
		return fmt.Errorf("%s: %w", m.process.Name, ErrNotRunning)
	}
	if err := m.cmd.Process.Signal(s); err != nil {
		return fmt.Errorf("signal %s: %w", m.process.Name, err)
	}
	return nil
}

func (m *member) pid() (int, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cmd == nil {
		return 0, false
	}
	return m.cmd.Process.Pid, true
}
