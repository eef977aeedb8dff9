package plan

import "fmt"

// The shares of the machine's memory, in percent, that the heaps of all processes of a
// role may grow to before Go's collector works harder. Rows of the servers are outside
// of the heap: see MemoryPercent.
var heapPercent = map[Role]uint64{Etcd: 6, Coordinator: 5, PS: 14, Worker: 75}

const (
	// cachePercent of a worker's heap is for decoded data; the rest is for batches on
	// their way, and for reading. With less than the rows that are shuffled together a
	// worker decodes them again and again.
	cachePercent = 80
	// reserve is what every process but the workers takes for itself, whatever it holds;
	// the program's own pages count as one more. Measured with the quickstart.
	reserve = 64 << 20
	// cacheBytesMin is the least that the workers accept.
	cacheBytesMin = 1 << 20
)

// CacheLimit is how much of the decoded data each of several workers may keep on a
// machine with that much memory, beside so many other processes.
func CacheLimit(bytes uint64, workers, others int) uint64 {
	return max(workerHeap(bytes, workers, others)/100*cachePercent, cacheBytesMin)
}

// Need is about how much memory a run takes beside its servers' rows, when each of its
// workers keeps so many bytes of decoded data.
func Need(data uint64, workers, others int) uint64 {
	return reserve*uint64(others+1) + uint64(workers)*max(reserve, data/cachePercent*100)
}

// workerHeap is the part of one worker: of what the others leave.
func workerHeap(bytes uint64, workers, others int) uint64 {
	left := bytes - min(bytes, reserve*uint64(others+1))
	return max(min(left, bytes/100*heapPercent[Worker])/uint64(workers), reserve)
}

// shareMemory gives every process its part of the machine's memory.
func (p *Plan) shareMemory(bytes uint64) {
	if bytes == 0 {
		return
	}
	nodes := p.Nodes()
	count := map[Role]int{}
	for _, node := range nodes {
		count[node.Role]++
	}
	workers, others := count[Worker], len(nodes)-count[Worker]
	for i := range p.Processes {
		process := &p.Processes[i]
		var heap uint64
		for _, node := range process.Nodes() {
			if node.Role == Worker {
				heap += workerHeap(bytes, workers, others)
			} else {
				heap += bytes / 100 * heapPercent[node.Role] / uint64(count[node.Role])
			}
		}
		process.Env = append(process.Env, fmt.Sprintf("GOMEMLIMIT=%d", heap))
		if process.Role == Worker {
			process.Args = append(process.Args, "--cache-limit", fmt.Sprint(CacheLimit(bytes, workers, others)))
		}
	}
}
