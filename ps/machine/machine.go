// Package machine finds out how much memory this process may use.
package machine

import (
	"cmp"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// Memory returns the bytes that this process may use according to its
// control group and the machine; 0 when neither tells.
func Memory() uint64 {
	var least uint64
	take := func(n uint64, err error) {
		if err == nil && n > 0 && (least == 0 || n < least) {
			least = n
		}
	}
	for _, path := range memoryLimitFiles() {
		if b, err := os.ReadFile(path); err == nil { // "max" is no number: no limit
			take(strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64))
		}
	}
	take(installed())
	return least
}

// HeapMax is the smaller of Memory and GOMEMLIMIT, or the largest int64 if neither is known.
func HeapMax() int64 { return min(int64(cmp.Or(Memory(), math.MaxInt64)), debug.SetMemoryLimit(-1)) }

// memoryLimitFiles are the files that may bound the memory of this process: those of its
// control group and of all groups above it, in both versions of control groups. In a
// container the root is the container's own.
func memoryLimitFiles() []string {
	files := []string{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory.high", "/sys/fs/cgroup/memory/memory.limit_in_bytes"}
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return files
	}
	for line := range strings.Lines(string(groups)) { // number:controllers:path
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		root, names := "/sys/fs/cgroup", []string{"memory.max", "memory.high"} // systemd's MemoryHigh sets the second
		if parts[1] == "memory" {
			root, names = "/sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
		} else if parts[1] != "" {
			continue
		}
		for at := path.Clean("/" + parts[2]); at != "/"; at = path.Dir(at) {
			for _, name := range names {
				files = append(files, path.Join(root, at, name))
			}
		}
	}
	return files
}
