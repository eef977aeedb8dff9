package cost

// VirtualSlowdown is the Slowdown of a cloud's virtual core, which shares its processor and its caches. It was measured on a
// Xeon of 2 GHz, with a small network and tables that outgrow the caches.
const VirtualSlowdown = 4

// What one core takes beside the steps, in seconds.
const (
	perSurveyed = 0.19e-6 / VirtualSlowdown // decoding, checking and counting one value in the first pass
	perSorted   = 0.18e-6 / VirtualSlowdown // sorting one score, on the coordinator
	perStored   = 15e-9 / VirtualSlowdown   // collecting and summing one byte of a checkpoint
	// forwardShare is the forward pass, as a share of the matrix products of a step.
	forwardShare = 1.0 / 3
)

// usable is how many of a machine's cores are of use together.
func (m Machines) usable() float64 { return max(1, coreShare*float64(m.Cores)) }

func (m Machines) slowdown() float64 { return max(1, m.Slowdown) }

// FirstPass returns the seconds in which some workers make the first pass over so many records.
func FirstPass(j Job, m Machines, records int64, workers int) float64 {
	return m.slowdown() * float64(records) * float64(j.Fields) * perSurveyed / m.usable() / float64(workers)
}

// Evaluation returns the seconds in which some workers score records, for which they decode so many.
func Evaluation(j Job, m Machines, scored, decoded int64, workers int) float64 {
	n := float64(scored)
	values := n * float64(j.Fields*j.Width) * perValue
	shared := float64(forwardShare*n*float64(j.Weights)*perWeight) + float64((1-serialShare)*values) + float64(float64(decoded)*float64(j.Fields)*perField)
	return m.slowdown() * ((shared/m.usable()+float64(serialShare*values))/float64(workers) + float64(n*perSorted))
}

// Checkpoint returns the seconds in which the servers write a model of so many bytes. Each shard is written by one thread.
func Checkpoint(j Job, m Machines, bytes int64, servers int) float64 {
	writers := float64(min(j.Shards, servers))
	threads := min(float64(j.Shards), writers*m.usable())
	return float64(bytes) * max(m.slowdown()*perStored/threads, 1/(writers*m.Disk))
}
