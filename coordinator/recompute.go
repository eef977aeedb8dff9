package coordinator

// recomputes reports whether the workers can replace the steps that a server loses in a crash, so that it need not log
// them. Several shards would each fall back to another step, and in mode async the steps would come out differently.
func (r *run) recomputes() bool {
	return len(r.shards) == 1 && r.job.Spec.Cluster.Replicas == 1 && !r.job.Async()
}

// opening changes whenever the shard may have lost steps. It is part of the workers' orders, which makes them begin
// again from the shard's version.
func (r *run) opening(nodes map[string]*node) (sum uint64) {
	if r.recomputes() {
		s := r.placement.Shards[0]
		for _, m := range s.Members {
			sum += r.reportOf(s, m, nodes).GetOpening()
		}
	}
	return sum
}
