package processes

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/fathom-train/fathom/deploy/local"
)

// BeginCollecting lets the garbage collector do as it does everywhere, in a process that was
// started without it: see local.LateCollector.
func BeginCollecting() {
	if os.Getenv(local.LateCollector) == "" {
		return
	}
	os.Unsetenv(local.LateCollector)
	os.Unsetenv("GOGC")
	debug.SetGCPercent(100)
}

const (
	// garbageMax is how much garbage a large heap may gather, unless that is less than leastGarbagePercent of it.
	garbageMax          = 128 << 20
	leastGarbagePercent = 10
	// A small heap may gather garbageMin, up to mostGarbagePercent of it, because every collection has a fixed cost.
	garbageMin         = 24 << 20
	mostGarbagePercent = 400
)

// BoundGarbage keeps the heap near what it uses. By default Go lets it grow to twice that, and so pays for all decoded
// records twice. They have hardly any pointers, so collecting more often costs little.
var BoundGarbage = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjustCollector()
	}
})

// adjustCollector sets the collector for the heap that is in use, now and after every collection.
func adjustCollector() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(garbagePercent(live[0].Value.Uint64()))
	// The next collection finds this object dead. It has a pointer, because smaller ones may share an allocation.
	runtime.AddCleanup(new(*byte), func(struct{}) { adjustCollector() }, struct{}{})
}

// garbagePercent is the setting of the collector for a heap of which so many bytes are in use.
func garbagePercent(live uint64) int {
	garbage := min(max(live, garbageMin), garbageMax)
	return int(min(max(100*garbage/max(live, 1), leastGarbagePercent), mostGarbagePercent))
}
