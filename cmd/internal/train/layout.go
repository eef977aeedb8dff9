package train

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// OnStandingCluster returns the job with 0 for the numbers of processes that it does not give. The coordinator then
// counts its nodes, and one of an earlier release takes the defaults.
func OnStandingCluster(j *job.Job, given job.Given) *job.Job {
	open := *j
	k := &open.Spec.Cluster
	if !given["spec.cluster.workers"] {
		k.Workers = 0
	}
	if !given["spec.cluster.ps"] {
		k.PS = 0
		if !given["spec.cluster.replicas"] {
			k.Replicas = 0
		}
	}
	return &open
}

// OneWorker gives a job that says nothing of its workers a single one, and reports whether it did. That worker has threads for
// all processors, and what several would pull, read and add up each for itself is done once. The model is the same.
func OneWorker(j *job.Job, given job.Given) bool {
	if given["spec.cluster.workers"] || j.Spec.Cluster.Workers == 1 {
		return false
	}
	j.Spec.Cluster.Workers = 1
	return true
}

// oneShardBytes bounds the training files that a single shard serves. Beyond that, a snapshot would need too much memory.
const oneShardBytes = 4 << 30

// OneShard gives a job whose servers all hold the whole model a single shard where that is faster, unless it names a
// number. A single shard needs fewer calls, and without replicas no log. The model is the same.
func OneShard(ctx context.Context, j *job.Job) {
	d := j.Spec.Data
	if !j.ShardsOpen() || j.Spec.Cluster.PS > j.Spec.Cluster.Replicas || j.Spec.From != nil || bucket.IsURL(d.Root) || slices.ContainsFunc(d.Train, bucket.IsURL) {
		return
	}
	files, _ := discovery.Arrivals(ctx, d) // the job reports what is wrong with them
	var bytes int64
	for _, f := range files {
		bytes += f.Size
	}
	if bytes > 0 && bytes <= oneShardBytes {
		*j = *j.WithShards(1)
	}
}
