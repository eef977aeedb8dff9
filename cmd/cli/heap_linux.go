package cli

import (
	"bytes"
	"os"
	"runtime/debug"
	"sync"
	"syscall"

	"github.com/fathom-train/fathom/ps"
)

// hugeHeapMax is how much of the heap gets huge pages. The buffers of a step are in its first part, and large caches ask by themselves.
const hugeHeapMax = 1 << 30

// useHugePages gets them for the heap on systems that give them only on request. Training reads its buffers at random, and
// with small pages it waits for the translation of their addresses, above all in a virtual machine.
var useHugePages = sync.OnceFunc(func() {
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if err != nil || !bytes.Contains(mode, []byte("[madvise]")) {
		return
	}
	// Go has no setting for this. But advice stays with an address, and Go uses free addresses before it maps new ones.
	// Nothing is written here, so this takes no memory.
	untouched := make([]byte, min(hugeHeapMax, ps.MachineMemory()/4))
	_ = syscall.Madvise(untouched, syscall.MADV_HUGEPAGE) // advice only
	debug.FreeOSMemory()
})
