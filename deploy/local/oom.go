package local

import (
	"os"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/deploy/plan"
)

// outOfMemory says that the kernel has killed a process for lack of memory, and what helps.
func (c *Cluster) outOfMemory() string {
	const told = "ended by the kernel, because memory ran out: give the machine or its container more"
	trainers := 0
	for _, node := range c.plan.Nodes() {
		if node.Role == plan.Worker || node.Role == plan.PS {
			trainers++
		}
	}
	if trainers <= 2 { // a job needs one of each
		return told
	}
	return told + ", or the job fewer workers and servers (--workers, --ps)"
}

// memoryKills is how many processes of this machine the kernel has ended because memory
// ran out, in whatever container; 0 where it does not tell.
func memoryKills() int {
	counters, err := os.ReadFile("/proc/vmstat")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(counters)) {
		if n, found := strings.CutPrefix(line, "oom_kill "); found {
			kills, _ := strconv.Atoi(strings.TrimSpace(n)) // 0 for what is no number
			return kills
		}
	}
	return 0
}
