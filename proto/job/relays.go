package job

// Relays reports whether the job's dense tensors, which have these sizes, are added up and served by all servers, and not each
// by its shard. It does not change the model.
func (j *Job) Relays(sizes []int) bool {
	k := j.Spec.Cluster
	c, err := j.costs(k.Workers, k.PS, k.Shards)
	return len(sizes) > 0 && err == nil && c.Relayed // a job whose tables cannot be formed fails elsewhere
}
