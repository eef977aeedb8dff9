package engine

import (
	"fmt"
	"os"
	"runtime/debug"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/machine"
)

// checkRoom refuses a model that does not fit beside what this process holds: while models change
// there are two. Loading it would end the process, and with it the model in service.
func checkRoom(m *artifact.Manifest) error {
	limit, resident, need := machine.Memory(), Resident(), uint64(0)
	for _, t := range m.Tables {
		if m.Compact() { // opening it has taken all that it needs
			break
		}
		rows, _ := changesOf(t)
		if !held.has(t.Base().File.SHA256) {
			rows += t.Base().Rows
		}
		t.Bytes, t.Rows = t.Bytes/max(1, t.Rows)*rows, rows
		need += uint64(t.ServedBytes())
	}
	if limit > 0 && need+resident > limit {
		return fault.Input(fmt.Errorf("its tables need %s of memory, this process holds %s of the %s that it may have: give it more, stop and start it to load the model alone, or keep the tables on disk with fathom serve --table-cache DIR",
			show.Bytes(need), show.Bytes(resident), show.Bytes(limit)))
	}
	return nil
}

// GarbageBytes is how much garbage a server should gather before it collects. gRPC leaves 4 KiB of every request, and
// those that come during a collection are late by milliseconds: they must be far fewer than one in a hundred.
// It stays far below GOMEMLIMIT, near which the collector would never rest.
func GarbageBytes() int {
	byMachine := int64(min(max(machine.Memory()/32, 32<<20), 256<<20))
	return int(min(byMachine, debug.SetMemoryLimit(-1)/8))
}

// Resident is the memory of this process; 0 where the system does not tell.
func Resident() uint64 {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}
	var size, pages uint64
	if _, err := fmt.Sscan(string(text), &size, &pages); err != nil {
		return 0
	}
	return pages * uint64(os.Getpagesize())
}
