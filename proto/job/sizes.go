package job

import (
	"slices"
)

// The settings whose defaults grow with the job, as Spec.Auto names them.
const (
	autoLanes  = "train.lanes"
	autoShards = "cluster.shards"
)

const (
	// leastLanes and leastShards are the defaults of small jobs.
	leastLanes, leastShards = 4, 4
	// mostLanes is the default above mostLanesRows training records. Half as many are for half as many records.
	mostLanes, mostLanesRows = 64, 100_000_000
	// laneRecords is the part of a default batch that a lane of a large job gets, and laneRecordsMin the least
	// part of a given batch. A worker exchanges the whole network in every step, however small its lanes are.
	laneRecords, laneRecordsMin = 1024, 256

	// shardBytes is the size above which a default shard is halved, until a server leads ShardsPerServer. A server
	// needs room for the snapshot of one shard, and every shard costs each worker two calls a step.
	shardBytes, ShardsPerServer = 2 << 30, 4
	// ShardsMax is the most shards that a job can have.
	ShardsMax = 1024
)

// lanesFor is the default number of lanes. It determines the model, so it must not depend on the cluster.
func (j *Job) lanesFor(rows int64) int {
	if slices.Contains(j.Spec.Auto, autoBatchSize) {
		return j.lanesWithin(rows, mostLanes*laneRecords)
	}
	return j.lanesWithin(rows, j.Spec.Train.BatchSize)
}

// lanesOfData is how many lanes so many records can occupy.
func (j *Job) lanesOfData(rows int64) int {
	lanes := mostLanes
	for above := int64(mostLanesRows); lanes > leastLanes && rows <= above; above /= 2 {
		lanes /= 2
	}
	if rows <= j.Spec.Data.ShuffleWindowRows {
		return leastLanes
	}
	return lanes
}

// lanesWithin is how many of these a batch and the network allow.
func (j *Job) lanesWithin(rows int64, batch int) int {
	lanes := j.lanesOfData(rows)
	for lanes > leastLanes && batch < lanes*laneRecordsMin {
		lanes /= 2
	}
	// A network may be too large for the gradients of so many lanes. The default shards do not count, nor does
	// the job's own number: one shard is the worst case.
	for lanes > leastLanes && j.checkDense(1, lanes) != nil {
		lanes /= 2
	}
	return lanes
}

// ShardsFor is the default number of shards for so many servers, and tables of so many bytes.
func ShardsFor(servers int, bytes int64) int {
	shards := max(leastShards, servers)
	for each := 2; each <= ShardsPerServer && bytes > int64(shards)*shardBytes; each *= 2 {
		shards = max(shards, each*servers)
	}
	return min(shards, ShardsMax)
}

// ShardsOpen reports whether the job leaves the number of shards to its servers and its tables.
func (j *Job) ShardsOpen() bool { return slices.Contains(j.Spec.Auto, autoShards) }

// WithShards returns the job with so many shards. It trains the same model.
func (j *Job) WithShards(n int) *Job {
	s := j.without(autoShards)
	s.Spec.Cluster.Shards = n
	return s
}

// without returns a copy of the job that does not leave a setting open.
func (j *Job) without(setting string) *Job {
	s := j.apart()
	s.Spec.Auto = slices.DeleteFunc(slices.Clone(j.Spec.Auto), func(path string) bool { return path == setting })
	return s
}

// ForIDs returns the job with its default number of shards for tables of so many rows in all. Call it before
// ForRows. The job must be valid.
func (j *Job) ForIDs(ids int64) (*Job, error) {
	if !j.ShardsOpen() {
		return j, nil
	}
	rows, _, err := j.RowsMax(ids)
	if err != nil {
		return nil, err
	}
	whole, err := j.MemoryOfServers(rows, j.Spec.Cluster.Shards, j.Spec.Cluster.Replicas)
	if err != nil {
		return nil, err
	}
	s := j.apart()
	s.Spec.Cluster.Shards = max(j.Spec.Cluster.Shards, min(ShardsFor(j.Spec.Cluster.PS, whole.Rows), j.MostShards()))
	return s, nil
}

// keepShards gives a warm start at least as many default shards as the earlier model had, except on fewer servers. They hold
// all rows of that model, of which the new data tell nothing.
func (j *Job) keepShards(before *Job) {
	if k, was := &j.Spec.Cluster, before.Spec.Cluster; j.ShardsOpen() {
		if k.Shards = max(k.Shards, was.Shards*min(k.PS, was.PS)/was.PS); k.PS == was.PS {
			j.Spec.Auto = j.without(autoShards).Spec.Auto // the servers can keep what they hold
		}
	}
}
