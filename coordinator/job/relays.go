package job

import "github.com/fathom-train/fathom/coordinator/internal/cost"

// Relays reports whether the job's dense tensors, which have these sizes, are added up and served by all servers, and not each
// by its shard. It does not change the model.
func (j *Job) Relays(sizes []int) bool {
	k := j.Spec.Cluster
	c, err := j.costs(k.Workers, k.PS, k.Shards)
	return len(sizes) > 0 && err == nil && c.Relayed // a job whose tables cannot be formed fails elsewhere
}

// relaysGain reports whether relays shorten the step on typical machines.
func relaysGain(c cost.Job, workers, servers int) bool {
	direct, relayed := c, c
	direct.Relayed, relayed.Relayed = false, true
	m := cost.Typical()
	return !c.Apart && cost.Estimate(relayed, m, workers, servers).Seconds < cost.Estimate(direct, m, workers, servers).Seconds
}
