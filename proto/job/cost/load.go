package cost

import (
	"math"
	"math/bits"
)

// Load is what a step asks of the busiest worker and the busiest server, whatever their speed.
type Load struct {
	Worker, Server Work

	// workers are those that have lanes, and lanes those of the busiest one.
	workers, lanes float64
	relayed        bool
	// The rest are bytes. pulled and pushed pass the busiest link in a pull and in a push.
	workerIn, workerOut, serverIn, serverOut float64
	pulled, pushed                           float64
	// logLed and logHeld are written to the logs that the server leads, and to all that it holds.
	logLed, logHeld float64
	// traffic passes all links together.
	traffic float64
}

// rows is the number of distinct ids in n records. It is fitted to ids that follow Zipf's law in Criteo's 26 categorical
// fields, and is within 4 % of that from 256 to 4 million records. The few bins of numbers do not count.
func (j Job) rows(n float64) float64 {
	return n * float64(j.Fields-j.Numbers) * min(1, 0.528*math.Pow(n/256, -0.243))
}

// LoadOf returns the load on so many workers and servers.
func LoadOf(j Job, workers, servers int) Load {
	busy := min(workers, j.Lanes)
	lanes := (j.Lanes + busy - 1) / busy
	l := Load{workers: float64(busy), lanes: float64(lanes), relayed: j.Relayed && busy > 1}
	pushes := float64(bits.OnesCount(uint(lanes)))
	if j.Apart {
		pushes = l.lanes
	}
	batch, shards, copies, width := float64(j.Batch), float64(j.Shards), float64(j.Replicas), float64(j.Width)
	records := batch * l.lanes / float64(j.Lanes)
	dense, largest := float64(j.DenseBytes), float64(j.ShardBytes)

	// One worker.
	calls := shards * (1 + pushes)
	sections := calls * float64(j.Tables)
	pulls := math.Ceil(records / pullRecords)
	read := pulls * j.rows(records/pulls)
	rowBytes := 12 + 4*width
	keys, values, gradients := 8*read, 4*width*read, pushes*j.rows(records/pushes)*rowBytes

	// The busiest server leads and holds this share of the shards. One of them has the largest tensors.
	led := math.Ceil(shards/float64(servers)) / shards
	held := min(1, math.Ceil(shards*copies/float64(servers))/shards)
	denseLed, denseHeld := max(largest, dense*led), largest+(dense-largest)*held
	updated := j.rows(batch) * held
	l.Server = Work{Read: l.workers * read * led, Row: updated, Update: updated * width, Dense: float64(j.Weights) * denseHeld / max(1, dense)}

	logged := j.rows(batch) * rowBytes
	if j.RoundsRows && bits.OnesCount(uint(j.Lanes)) == 1 {
		logged = j.rows(batch) * (12 + 2*width)
	}
	if j.Apart {
		logged, denseLed, denseHeld = l.workers*gradients, float64(j.Lanes)*denseLed, float64(j.Lanes)*denseHeld
	}
	if !j.Unlogged {
		l.logLed, l.logHeld = logged*led+denseLed, logged*held+denseHeld
		l.Server.Logged, l.Server.Replica = l.logHeld, held*shards
	}

	// What it receives and sends of the dense tensors.
	denseIn, denseOut := l.workers*pushes*max(largest, dense*led), l.workers*max(largest/copies, dense*led)
	if l.relayed {
		denseIn, denseOut = l.workers*pushes*dense*led, l.workers*dense*led
		calls *= 2
	}
	pushIn, pullOut := l.workers*gradients*led+denseIn, l.workers*values*led+denseOut
	l.serverIn, l.serverOut = pushIn+l.workers*keys*led+l.logHeld-l.logLed, pullOut+(copies-1)*l.logLed
	l.workerIn, l.workerOut = values+dense, gradients+pushes*dense+keys
	l.pulled, l.pushed = keys+max(pullOut, values+dense), max(pushIn, gradients+pushes*dense)
	if l.relayed {
		l.serverIn, l.serverOut = l.serverIn+denseLed+dense*led, l.serverOut+denseLed+dense*led
		l.workerIn, l.workerOut = l.workerIn+largest, l.workerOut+2*largest
	}
	l.traffic = l.workers*(l.workerIn+l.workerOut) + (copies-1)*l.logLed/led
	l.Server.Call, l.Server.Byte = l.workers*calls*led, l.serverIn+l.serverOut
	l.Server.Section = l.workers * sections * led
	if l.workers*pushes > 1 && !j.Apart {
		l.Server.Added = pushIn
		l.Server.Merged = pushIn * math.Log2(l.workers*pushes)
	}

	fields := records * float64(j.Fields)
	l.Worker = Work{Record: records, Weight: records * float64(j.Weights), Value: fields * width, Field: fields, Pulled: read,
		Gradient: l.lanes * (j.rows(records/l.lanes)*width + float64(j.Weights)), Call: calls, Section: sections, Byte: l.workerIn + l.workerOut}
	return l
}
