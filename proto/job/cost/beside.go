package cost

// What one core takes beside the steps, in seconds, by profiles on the same kind of core as the fitted prices.
const (
	perSurveyed = 0.19e-6 // decoding, checking and counting one value in the first pass
	perSorted   = 0.18e-6 // sorting one score, on the coordinator
	perStored   = 15e-9   // collecting and summing one byte of a checkpoint
	// forwardShare is the forward pass, as a share of the matrix products of a step.
	forwardShare = 1.0 / 3
)

// FirstPass returns the seconds in which some workers make the first pass over so many records.
func FirstPass(j Job, m Machines, records int64, workers int) float64 {
	cores := besideLaw.gain(m.Cores)
	return m.slowdown() * float64(records) * float64(j.Fields) * perSurveyed / cores / float64(workers)
}

// Evaluation returns the seconds in which some workers score records, for which they decode so many.
func Evaluation(j Job, m Machines, scored, decoded int64, workers int) float64 {
	n := float64(scored)
	values := n * float64(j.Fields*j.Width) * Prices.Value
	shared := float64(forwardShare*n*float64(j.Weights)*Prices.Weight) + float64(values) + float64(float64(decoded)*float64(j.Fields)*Prices.Field)
	cores := besideLaw.gain(m.Cores)
	return m.slowdown() * (shared/cores/float64(workers) + float64(n*perSorted))
}

// Checkpoint returns the seconds in which the servers write a model of so many bytes. Each shard is written by one thread.
func Checkpoint(j Job, m Machines, bytes int64, servers int) float64 {
	writers := float64(min(j.Shards, servers))
	cores := besideLaw.gain(m.serverCores())
	threads := min(float64(j.Shards), writers*cores)
	return float64(bytes) * max(m.slowdown()*perStored/threads, 1/(writers*m.Disk))
}
