package local

import (
	"os"
	"strconv"
	"time"
)

// parentVariable has the id of the process with which a child must end. The Python package sets it, too.
const parentVariable = "FATHOM_PARENT"

// EndWithParent ends this process soon after its parent, if the parent has asked for that. Only Linux can do it by itself.
// The process ends as if it were killed, which loses nothing.
func EndWithParent() {
	parent, err := strconv.Atoi(os.Getenv(parentVariable))
	if err != nil {
		return
	}
	os.Unsetenv(parentVariable)
	go func() {
		for os.Getppid() == parent {
			time.Sleep(250 * time.Millisecond)
		}
		os.Exit(1)
	}()
}
