package processes

import (
	"bytes"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"github.com/fathom-train/fathom/ps/machine"
)

// hugeHeapMax is how much of the heap gets huge pages. The buffers of a step are in its first part, and large caches ask by themselves.
const hugeHeapMax = 1 << 30

// UseHugePages gets them for the heap on systems that give them only on request. With small pages, a short command spends
// a third of its time in page faults, and training waits for the translation of its addresses, above all in a virtual machine.
var UseHugePages = sync.OnceFunc(func() {
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if err != nil || !bytes.Contains(mode, []byte("[madvise]")) {
		return
	}
	// Go has no setting for this. But advice stays with an address, and Go uses free addresses before it maps new ones.
	_ = syscall.Madvise(uncleared(int(min(hugeHeapMax, machine.Memory()/4))), syscall.MADV_HUGEPAGE) // advice only
	debug.FreeOSMemory()
})

// uncleared returns addresses of the heap without touching their memory. make would clear all of it if the first page happened
// to have been used before, while a strings.Builder never clears its room.
func uncleared(bytes int) []byte {
	var room strings.Builder
	room.Grow(bytes)
	room.WriteByte(0) // an empty string need not point to the room
	return unsafe.Slice(unsafe.StringData(room.String()), room.Cap())
}
