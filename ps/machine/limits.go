package machine

import (
	"fmt"
	"math"
	"regexp"

	"golang.org/x/sys/unix"
)

// noMemory matches what Go's runtime and the system say when they get no more addresses.
var noMemory = regexp.MustCompile(`out of memory|cannot allocate memory|failed to reserve|failed to create new OS thread`)

// survived matches the lines of a log about what a process has done without, such as shared memory.
var survived = regexp.MustCompile(`.* level=(DEBUG|INFO|WARN) .*`)

// limits are the resource limits that end a process with an error that does not name them.
var limits = []struct {
	resource      int
	symptom       *regexp.Regexp
	what, setting string
}{
	{unix.RLIMIT_AS, noMemory, "the address space of a process", "ulimit -v, or LimitAS="},
	{unix.RLIMIT_DATA, noMemory, "the data of a process", "ulimit -d, or LimitDATA="},
	{unix.RLIMIT_FSIZE, regexp.MustCompile(`file too large`), "the size of a file", "ulimit -f, or LimitFSIZE="},
}

// Limit returns a resource limit of this process, such as unix.RLIMIT_FSIZE, if it has one.
func Limit(resource int) (most uint64, set bool) {
	var l unix.Rlimit
	err := unix.Getrlimit(resource, &l)
	return l.Cur, err == nil && l.Cur < math.MaxInt64
}

// LimitBehind names the resource limit that explains the text of a failure in this process or in a child. It is empty if none does.
func LimitBehind(failure string) string {
	for _, l := range limits {
		if most, set := Limit(l.resource); set && l.symptom.MatchString(survived.ReplaceAllString(failure, "")) {
			return fmt.Sprintf("%s is limited to %d KiB here, which is too little: raise or remove the limit (%s in a systemd unit)", l.what, most>>10, l.setting)
		}
	}
	return ""
}
