package processes

import (
	"log/slog"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/process/shm"
	"github.com/fathom-train/fathom/deploy/local"
)

// EndWithParent ends this process soon after its parent, if the parent has asked for that. Only Linux can do it by itself.
// The process ends as if it were killed, which loses nothing.
func EndWithParent() {
	parent, err := strconv.Atoi(os.Getenv(local.ParentVariable))
	if err != nil {
		return
	}
	os.Unsetenv(local.ParentVariable)
	go func() {
		for os.Getppid() == parent {
			time.Sleep(250 * time.Millisecond)
		}
		os.Exit(1)
	}()
}

// inheritMemory gives a host and its guest the same memory, which a process can inherit only once.
var inheritMemory = sync.OnceValues(shm.Inherit)

// sharedMemory returns the memory that the parent has handed to the processes of its cluster, or nil.
func sharedMemory(log *slog.Logger) *shm.Memory {
	memory, err := inheritMemory()
	if err != nil {
		log.Info("rows and gradients go through sockets, because the shared memory cannot be used", "error", err)
	}
	return memory
}
