// Package cost estimates how long a training step takes on a cluster, and what bounds it.
//
// A step takes as long as its slowest resource, or as the chain from pull to update divided by the number of steps that
// are under way at once, and longer where the two are close. The prices of the work are fitted to the CPU times of real
// processes, and the gain of more cores to their speed-ups. The timed simulation in e2e/sim has the same prices, so it checks only how the parts of a step overlap.
package cost

import "math"

// Job is what the time of a step depends on in a job.
type Job struct {
	Batch, Lanes, Shards, Replicas, Depth, Tables int
	// Fields is the number of rows that a record reads, of which Numbers are those of numeric fields. Width is the number of weights in a row.
	Fields, Numbers, Width int
	// Weights is the number of dense weights. DenseBytes is what they take on the network, and ShardBytes the most of that on one shard.
	Weights, DenseBytes, ShardBytes int
	// Relayed spreads the dense tensors over the servers. Apart forbids adding lanes before they are in the log.
	// Reduces makes a step wait for a sum over all shards. Unlogged says that the steps skip the log.
	Relayed, Apart, Reduces, Unlogged bool
	// RoundsRows says that the sum of all lanes is logged in bfloat16. There is such a sum if their number is a power of two.
	RoundsRows bool
}

// Machines are the speeds of every worker and server.
type Machines struct {
	Cores       int     // of a worker
	ServerCores int     // 0 stands for Cores
	Link        float64 // bytes a second, in each direction
	Disk        float64 // bytes a second
	RoundTrip   float64 // seconds
	// Slowdown is how many times as long a core takes as the one that the prices were measured on. 0 stands for 1.
	Slowdown float64
}

// Typical is a cloud's machine with 16 cores, 10 Gbit/s and a local SSD.
func Typical() Machines { return Machines{Cores: 16, Link: 1.15e9, Disk: 500e6, RoundTrip: 0.2e-3} }

const (
	// SyncSeconds is the seconds for syncing a log.
	SyncSeconds = 0.5e-3
	// jitter is the standard deviation of a worker's time for a step, as a share of it.
	jitter = 0.1
	// Even without a pipeline, a part of the less busy role's CPU time passes beside the other's: a worker loads its next batch,
	// and a server answers one worker while the others compute. What does not is exposedLeast, plus exposedByOne divided among
	// the workers. Both follow from steps on the clock, with one and with four limited workers.
	exposedLeast, exposedByOne = 0.2, 0.4
	// pullRecords is how many records a worker pulls the rows of at once.
	pullRecords = 1 << 16
)

// Step is an estimate.
type Step struct {
	Seconds, RecordsPerSecond float64
	// Compute is the seconds that the busiest worker needs for its records.
	Compute float64
	// Bound names what takes the longest, such as "the servers' disks".
	Bound string
	// WorkerCPU and ServerCPU are the CPU seconds of the busiest worker and server.
	WorkerCPU, ServerCPU float64
	// WorkerGain and ServerGain are the speed-ups of a worker and of a server over one core, if the worker has enough lanes.
	WorkerGain, ServerGain float64
	// DiskBytes are written by the busiest server, and TrafficBytes are sent between all processes.
	DiskBytes, TrafficBytes float64
	// Relayed is that of the job.
	Relayed bool
	// working is the seconds in which the busiest worker does all its work.
	working float64
	law     coreLaw
}

// Estimate returns the time of a step with so many workers and servers.
func Estimate(j Job, m Machines, workers, servers int) Step {
	return estimate(stepLaw, j, m, workers, servers)
}

// RelaysGain reports whether relays shorten the step on typical machines. They trade time on the links for more calls, so
// the processors have a fixed speed here. A new fit of the gain of cores thus never changes how a cluster runs.
func RelaysGain(j Job, workers, servers int) bool {
	fixed := coreLaw{most: 11.2}
	direct, relayed := j, j
	direct.Relayed, relayed.Relayed = false, true
	return !j.Apart && estimate(fixed, relayed, Typical(), workers, servers).Seconds < estimate(fixed, direct, Typical(), workers, servers).Seconds
}

func estimate(law coreLaw, j Job, m Machines, workers, servers int) Step {
	law = law.atDepth(j.Depth)
	l := LoadOf(j, workers, servers)
	slow := m.slowdown()
	step := Step{WorkerCPU: slow * l.Worker.At(Prices), ServerCPU: slow * l.Server.At(Prices), Relayed: j.Relayed, law: law}
	step.DiskBytes = 2 * l.logHeld // snapshots write as much as the log
	step.TrafficBytes = l.traffic
	step.WorkerGain, step.ServerGain = law.gain(m.Cores), law.gain(m.serverCores())

	talking := slow * Work{Call: l.Worker.Call, Byte: l.Worker.Byte}.At(Prices)
	products := slow * Work{Weight: l.Worker.Weight}.At(Prices)
	step.Compute = law.compute(products, step.WorkerCPU-talking-products, m.Cores, l.lanes)
	step.working = step.Compute + talking/step.WorkerGain
	serving := step.ServerCPU / step.ServerGain

	step.Seconds, step.Bound = step.working, "the workers' processors"
	if workers > j.Lanes {
		step.Bound = "the number of lanes"
	}
	for _, limit := range []Step{
		{Seconds: max(l.workerIn, l.workerOut) / m.Link, Bound: "the workers' network"},
		{Seconds: max(l.serverIn, l.serverOut) / m.Link, Bound: "the servers' network"},
		{Seconds: step.DiskBytes / m.Disk, Bound: "the servers' disks"},
		{Seconds: serving, Bound: "the servers' processors"},
	} {
		if limit.Seconds > step.Seconds {
			step.Seconds, step.Bound = limit.Seconds, limit.Bound
		}
	}

	slowest := step.working * (1 + jitter*math.Log(l.workers))
	processors := max(slowest, serving) + (exposedLeast+exposedByOne/l.workers)*min(slowest, serving)
	waiting := l.waiting(j, m)
	chain := (processors + waiting) / float64(1+j.Depth)
	if chain > step.Seconds && waiting > max(step.working, serving) {
		step.Bound = "the time from pull to update"
	}
	if j.Depth == 0 {
		step.Seconds = max(step.Seconds, chain)
	} else { // overlapping steps queue behind each other
		step.Seconds = math.Cbrt(math.Pow(step.Seconds, 3) + math.Pow(chain, 3))
	}
	step.RecordsPerSecond = float64(j.Batch) / step.Seconds
	return step
}

// waiting is the seconds that one step spends on links and disks, from its pull to its update.
func (l Load) waiting(j Job, m Machines) float64 {
	copies := float64(j.Replicas)
	seconds := (l.pulled+l.pushed+(copies-1)*l.logLed)/m.Link + 3.5*m.RoundTrip
	seconds += min(copies, 2)*SyncSeconds + (min(copies-1, 1)*l.logLed+l.logHeld)/m.Disk // the leader writes, and then the others
	if l.relayed {                                                                       // a carrier takes two more hops in each direction
		seconds += 4*float64(j.ShardBytes)/m.Link + 3*m.RoundTrip
	}
	if j.Reduces {
		seconds += 2*m.RoundTrip + SyncSeconds
	}
	return seconds
}
