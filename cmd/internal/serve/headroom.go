package serve

import (
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"sync"
)

// headroomMin is the least garbage that may gather between two collections.
const headroomMin = 32 << 20

// keepHeadroom lets the collector rest under a GOMEMLIMIT that the memory in use comes near, or exceeds, as with a large catalog.
// Go would collect without a pause, which frees nothing and makes every request dear.
var keepHeadroom = sync.OnceFunc(func() {
	if os.Getenv("GOMEMLIMIT") != "" {
		adjustLimit(debug.SetMemoryLimit(-1))
	}
})

// adjustLimit applies the wanted limit, or else the least one that leaves headroom, now and after every collection.
func adjustLimit(wanted int64) {
	debug.SetMemoryLimit(limitWithHeadroom(wanted))
	// The next collection finds this object dead. It has a pointer, because smaller ones may share an allocation.
	runtime.AddCleanup(new(*byte), adjustLimit, wanted)
}

func limitWithHeadroom(wanted int64) int64 {
	samples := []runtimemetrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	runtimemetrics.Read(samples)
	used := int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
	for _, heap := range samples[2:] { // of these, only the live objects count
		used -= int64(heap.Value.Uint64())
	}
	return max(wanted, used+max(headroomMin, used/10))
}
