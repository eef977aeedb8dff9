//go:build linux

// Only there: the processes of a run are found and watched in /proc.

package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// Child is one process of a local cluster.
type Child struct {
	PID     int
	Stopped bool
	Args    []string

	// process stays this one when it has ended and its number is somebody else's.
	process *os.Process
}

// Child is the process as one of a cluster.
func (p *Process) Child() Child {
	return Child{PID: p.Cmd.Process.Pid, Args: p.Cmd.Args, process: p.Cmd.Process}
}

// Flag returns the value of a flag of the child's command line.
func (c Child) Flag(name string) string {
	for i, a := range c.Args {
		if a == name && i+1 < len(c.Args) {
			return c.Args[i+1]
		}
		if v, ok := strings.CutPrefix(a, name+"="); ok {
			return v
		}
	}
	return ""
}

// Children lists the live processes of a role that the run started. Nodes that share a process have the same PID.
func (r *Run) Children(role string) []Child {
	r.T.Helper()
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		r.T.Fatal(err)
	}
	var found []Child
	for _, dir := range dirs {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil {
			r.T.Fatal(err)
		}
		if group, err := syscall.Getpgid(pid); err != nil || group == 0 {
			continue // ended, or one of the kernel's many threads; this costs less than stat
		}
		f := stat(pid)
		if len(f) < 2 || f[0] == "Z" || f[1] != strconv.Itoa(r.Cmd.Process.Pid) {
			continue
		}
		process, err := os.FindProcess(pid)
		if err != nil {
			r.T.Fatal(err)
		}
		cmdline, err := os.ReadFile(filepath.Join(dir, "cmdline"))
		if err != nil {
			continue // ended meanwhile
		}
		args := strings.Split(strings.TrimRight(string(cmdline), "\x00"), "\x00")
		if args = argsOf(role, args); args != nil {
			found = append(found, Child{PID: pid, Args: args, Stopped: f[0] == "T", process: process})
		}
	}
	return found
}

// argsOf returns the command line that the node of a role would have in a process of its own, or nil if the process has no such node.
func argsOf(role string, args []string) []string {
	host, guest := args, []string(nil)
	if mark := slices.Index(args, "--"); mark > 0 {
		host, guest = args[:mark], slices.Concat(args[:1], args[mark+1:])
	}
	for _, node := range [][]string{host, guest} {
		if len(node) > 1 && node[1] == role {
			return node
		}
	}
	return nil
}

// stat is what /proc tells of a process from its state on; nothing when it has ended.
func stat(pid int) []string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil
	}
	_, rest, _ := strings.Cut(string(b), ") ")
	return strings.Fields(rest)
}

// obeyed reports whether the process has ended or, after SIGSTOP, stands still.
func (c Child) obeyed(s syscall.Signal) bool {
	f := stat(c.PID)
	return len(f) == 0 || f[0] == "Z" || f[0] == "T" && s == syscall.SIGSTOP
}

// used is the processor time of the process so far, to 10 ms.
func (c Child) used() time.Duration {
	f := stat(c.PID)
	if len(f) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(f[11]) // of the kernel: numbers
	system, _ := strconv.Atoi(f[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// leader returns the process that leads shard 0, if that has passed the version.
func (r *Run) leader(ctx context.Context, version uint64) (leader Child, ok bool) {
	r.T.Helper()
	servers := r.Children("ps")
	for _, s := range servers {
		reply := r.shardStatus(ctx, s)
		if reply.GetVersion() < version {
			continue
		}
		if i := slices.IndexFunc(servers, func(c Child) bool { return c.Flag("--name") == reply.GetLeaderNode() }); i >= 0 {
			return servers[i], true
		}
	}
	return Child{}, false
}

// LeaderPast waits until shard 0 has passed the version and returns the process that leads
// it. The run must be long enough, or slow; HeldPast is for the others.
func (r *Run) LeaderPast(version uint64, limit time.Duration) (leader Child) {
	r.T.Helper()
	r.await(fmt.Sprintf("shard 0 has passed version %d", version), limit, func(ctx context.Context) (ok bool) {
		leader, ok = r.leader(ctx, version)
		return ok
	})
	return leader
}

// Version is what the first server that answers says shard 0 has applied.
func (r *Run) Version() (version uint64) {
	r.T.Helper()
	r.await("a server tells its version", Limit, func(ctx context.Context) bool {
		for _, s := range r.Children("ps") {
			if reply := r.shardStatus(ctx, s); reply != nil {
				version = reply.GetVersion()
				return true
			}
		}
		return false
	})
	return version
}

// shardStatus asks a server for the state of shard 0; nil: it does not tell.
func (r *Run) shardStatus(ctx context.Context, server Child) *proto.ShardStatusReply {
	groups, err := filepath.Glob(filepath.Join(server.Flag("--data-dir"), "groups", "*"))
	if err != nil || len(groups) == 0 {
		return nil // not formed yet
	}
	self, err := identity.Load(r.Credentials(), nil)
	if err != nil {
		return nil
	}
	conn, err := grpc.NewClient(server.Flag("--listen"), grpc.WithTransportCredentials(self.Dialer(identity.PS)))
	if err != nil {
		return nil
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, group := range groups { // the folders of an earlier stage stay for a while, and the server no longer answers for them
		if reply, err := proto.NewParameterServerClient(conn).ShardStatus(ctx, &proto.ShardStatusRequest{Job: filepath.Base(group)}); err == nil {
			return reply
		}
	}
	return nil
}

// Credentials is the directory of those that let commands reach the cluster.
func (r *Run) Credentials() string { return filepath.Join(r.Workdir, "credentials", "admin") }

// Signal sends a signal to processes; one that is gone is no error, its
// supervisor is about to start it again. After SIGSTOP they stand still, and after SIGKILL
// they have ended, so that the next look does not take them for their successors.
func (r *Run) Signal(s syscall.Signal, victims ...Child) {
	r.T.Helper()
	Signal(r.T, s, victims...)
}

// Signal is that of a Run for processes that a test has started one by one.
func Signal(t *testing.T, s syscall.Signal, victims ...Child) {
	t.Helper()
	for _, v := range victims {
		if err := v.process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
			t.Error(err)
		}
	}
	if s != syscall.SIGSTOP && s != syscall.SIGKILL {
		return
	}
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for _, v := range victims {
		for !v.obeyed(s) && v.process.Signal(syscall.Signal(0)) == nil { // until it gets a processor
			<-tick.C
		}
	}
}

// Child waits until there is a process of the role, and returns the first: one that has died comes back.
func (r *Run) Child(role string) (c Child) {
	r.T.Helper()
	r.await("a process is there as "+role, Limit, func(context.Context) bool {
		all := r.Children(role)
		if len(all) > 0 {
			c = all[0]
		}
		return len(all) > 0
	})
	return c
}

// Everyone lists all processes of the cluster.
func (r *Run) Everyone() (all []Child) {
	for _, role := range []string{"etcd", "coordinator", "ps", "worker"} {
		all = append(all, r.Children(role)...)
	}
	return all
}

// KillAll kills all processes of a run.
func (r *Run) KillAll() {
	r.T.Helper()
	all := r.Everyone()
	if err := r.Cmd.Process.Kill(); err != nil {
		r.T.Fatal(err)
	}
	r.Signal(syscall.SIGKILL, all...) // they may have ended with their parent
	<-r.Done
}
