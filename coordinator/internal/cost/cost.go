// Package cost estimates how long a training step takes on a cluster, and what bounds it.
//
// A step takes as long as its slowest resource, or as the chain from pull to update divided by the number of steps that
// are under way at once, and longer where the two are close. The timed simulation in e2e/sim checks it against the real protocol.
package cost

import (
	"math"
	"math/bits"
)

// Job is what the time of a step depends on in a job.
type Job struct {
	Batch, Lanes, Shards, Replicas, Depth int
	// Fields is the number of ids in a record, and Width that of the weights in a row.
	Fields, Width int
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
	Cores     int     // of a worker
	Link      float64 // bytes a second, in each direction
	Disk      float64 // bytes a second
	RoundTrip float64 // seconds
	// Slowdown is how many times as long a core takes as those of the profiles below. 0 stands for 1.
	Slowdown float64
}

// Typical is a cloud's machine with 16 cores, 10 Gbit/s and a local SSD.
func Typical() Machines { return Machines{Cores: 16, Link: 1.15e9, Disk: 500e6, RoundTrip: 0.2e-3} }

// What one core of a recent Xeon takes, in seconds. The first three come from a profile of DeepFM of width 16 on Criteo.
const (
	perWeight = 24.6e-6 / 573601   // a record's matrix products, for each dense weight
	perValue  = 2.8e-6 / (39 * 17) // the rest of the model, for each value that a record reads
	perField  = 1.15e-6 / 39       // decoding a record and finding its rows
	perUpdate = 0.3e-6 / 17        // updating one weight of a row
	perDense  = 4e-9               // updating one dense weight
	perAdded  = 1 / 3e9            // adding one byte of two pushes
	perCall   = 50e-6              // one side of a remote call
	perByte   = 1e-9               // of a call, on one side, with TLS
	perSync   = 0.5e-3             // syncing a log
)

const (
	// coreShare is how much of a machine's cores is of use when all work together.
	coreShare = 0.7
	// serialShare is the part of perValue that the threads of a lane cannot divide, by a profile with 16 of them.
	serialShare = 0.35
	// jitter is the standard deviation of a worker's time for a step, as a share of it.
	jitter = 0.1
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
}

// rows is the number of distinct ids in n records. It is fitted to ids that follow Zipf's law in Criteo's fields, and is
// within 4 % of that from 256 to 4 million records.
func (j Job) rows(n float64) float64 {
	return n * float64(j.Fields) * min(1, 0.352*math.Pow(n/256, -0.243))
}

// Estimate returns the time of a step with so many workers and servers.
func Estimate(j Job, m Machines, workers, servers int) Step {
	busy := min(workers, j.Lanes)
	lanes := (j.Lanes + busy - 1) / busy // of the busiest worker
	pushes := bits.OnesCount(uint(lanes))
	if j.Apart {
		pushes = lanes
	}
	batch, shards, copies := float64(j.Batch), float64(j.Shards), float64(j.Replicas)
	records := batch * float64(lanes) / float64(j.Lanes)
	dense, largest := float64(j.DenseBytes), float64(j.ShardBytes)
	cores := m.usable()
	slow := m.slowdown()

	// One worker. Most of its work can use more cores than it has lanes.
	rest := records * float64(j.Fields*j.Width) * perValue
	shared := records*(float64(j.Weights)*perWeight+float64(j.Fields)*perField) + (1-serialShare)*rest
	byLane := serialShare*rest + float64(lanes-pushes)*dense*perAdded
	compute := slow * (shared/cores + byLane/min(cores, float64(lanes)))
	calls := shards * float64(1+pushes)
	pulls := math.Ceil(records / pullRecords)
	read := pulls * j.rows(records/pulls)
	rowBytes := float64(12 + 4*j.Width)
	keys, values, gradients := 8*read, 4*float64(j.Width)*read, float64(pushes)*j.rows(records/float64(pushes))*rowBytes

	// The busiest server leads and holds this share of the shards. One of them has the largest tensors.
	led := math.Ceil(shards/float64(servers)) / shards
	held := min(1, math.Ceil(shards*copies/float64(servers))/shards)
	all := float64(busy)
	denseLed, denseHeld := max(largest, dense*led), largest+(dense-largest)*held
	logged := j.rows(batch) * rowBytes
	added := logged
	if j.RoundsRows && bits.OnesCount(uint(j.Lanes)) == 1 {
		logged = j.rows(batch) * float64(12+2*j.Width)
	}
	if j.Apart {
		logged, denseLed, denseHeld = all*gradients, float64(j.Lanes)*denseLed, float64(j.Lanes)*denseHeld
	}
	logLed, logHeld := logged*led+denseLed, logged*held+denseHeld

	if j.Unlogged {
		logLed, logHeld = 0, 0
	}

	// What it receives and sends of the dense tensors. A carrier takes two more hops in each direction.
	denseIn, denseOut, hops := all*float64(pushes)*max(largest, dense*led), all*max(largest/copies, dense*led), 0.0
	if j.Relayed && busy > 1 {
		denseIn, denseOut = all*float64(pushes)*dense*led, all*dense*led
		hops, calls = 2*largest/m.Link+1.5*m.RoundTrip, 2*calls
	}
	pushIn, pullOut := all*gradients*led+denseIn, all*values*led+denseOut
	serverIn, serverOut := pushIn+all*keys*led+logHeld-logLed, pullOut+(copies-1)*logLed
	workerIn, workerOut := values+dense, gradients+float64(pushes)*dense+keys
	if hops > 0 {
		serverIn, serverOut = serverIn+denseLed+dense*led, serverOut+denseLed+dense*led
		workerIn, workerOut = workerIn+largest, workerOut+2*largest
	}

	pull := hops + (keys+max(pullOut, values+dense))/m.Link
	push := hops + max(pushIn, gradients+float64(pushes)*dense)/m.Link
	commit := math.Log2(all)*(max(added, logged)/shards+largest)*perAdded + (copies-1)*logLed/m.Link + min(copies, 2)*perSync + (min(copies-1, 1)*logLed+logHeld)/m.Disk // the leader writes, and then the others
	update := slow * (j.rows(batch)/shards*float64(j.Width)*perUpdate + float64(j.Weights)*largest/max(1, dense)*perDense)
	working := compute + (calls*perCall+(workerIn+workerOut)*perByte)/cores
	slowest := working * (1 + jitter*math.Log(all))
	chain := pull + slowest + push + commit + update + 3.5*m.RoundTrip
	if j.Reduces {
		update += 2*m.RoundTrip + perSync
		chain += 2*m.RoundTrip + perSync
	}

	step := Step{Seconds: working, Bound: "the workers' processors"}
	if workers > j.Lanes {
		step.Bound = "the number of lanes"
	}
	for _, limit := range []Step{
		{Seconds: max(workerIn, workerOut) / m.Link, Bound: "the workers' network"},
		{Seconds: max(serverIn, serverOut) / m.Link, Bound: "the servers' network"},
		{Seconds: 2 * logHeld / m.Disk, Bound: "the servers' disks"}, // snapshots write as much as the log
		{Seconds: max(update, (all*calls*led*perCall+(pushIn+pullOut)*perByte+update*held*shards)/cores), Bound: "the servers' processors"},
	} {
		if limit.Seconds > step.Seconds {
			step = limit
		}
	}
	if chain /= float64(1 + j.Depth); chain > step.Seconds {
		step.Bound = "the time from pull to update"
	}
	if j.Depth == 0 {
		step.Seconds = max(step.Seconds, chain)
	} else { // overlapping steps queue behind each other
		step.Seconds = math.Cbrt(math.Pow(step.Seconds, 3) + math.Pow(chain, 3))
	}
	step.RecordsPerSecond, step.Compute = batch/step.Seconds, compute
	return step
}
