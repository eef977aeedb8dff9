package cost

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// StepOf estimates a step of a job on a cluster of a given size (docs/scaling.md). The job must be valid.
func StepOf(j *job.Job, m Machines, workers, servers, shards int) (Step, error) {
	c, err := Of(j, workers, servers, shards)
	if err != nil {
		return Step{}, err
	}
	return Estimate(c, m, workers, servers), nil
}

// UsesRelays reports whether all servers add up and serve the job's dense tensors, and not each tensor's own shard. That does not
// change the model.
func UsesRelays(j *job.Job) bool {
	k := j.Spec.Cluster
	c, err := Of(j, k.Workers, k.PS, k.Shards)
	return err == nil && c.Weights > 0 && c.Relayed // a job whose tables cannot be formed fails elsewhere
}

// Of returns what the estimates need to know of a job on a cluster of a given size.
func Of(j *job.Job, workers, servers, shards int) (Job, error) {
	tables, err := j.Tables()
	if err != nil {
		return Job{}, err
	}
	dense, err := j.Dense()
	if err != nil {
		return Job{}, err
	}
	c := Job{Batch: j.Spec.Train.BatchSize, Lanes: j.Spec.Train.Lanes, Shards: shards, Replicas: min(j.Spec.Cluster.Replicas, servers), Depth: j.Depth(),
		Fields: j.Spec.Data.TypicalValues(), Apart: !j.AddsLanes(), Reduces: j.Reduces(), RoundsRows: j.RoundsRows()}
	for _, t := range tables { // every row is taken to be as wide as the widest
		width := 0
		for _, column := range t.Columns {
			width += column.Width
		}
		c.Width = max(c.Width, width)
	}
	var sizes []int
	for _, d := range dense {
		sizes = append(sizes, d.Size)
	}
	bytes := make([]int, shards)
	for i, home := range shard.PlaceDense(sizes, shards) {
		words := sizes[i]
		if dense[i].BF16 {
			words = kernel.BF16Words(words)
		}
		c.Weights, c.DenseBytes, bytes[home] = c.Weights+sizes[i], c.DenseBytes+4*words, bytes[home]+4*words
	}
	for _, f := range j.Spec.Data.ResolvedFields() {
		if f.Type == "numeric" {
			c.Numbers++
		}
	}
	c.Tables = len(j.Spec.Data.ResolvedFields()) // long tails get a min_count, and with it a table for each field
	c.ShardBytes = slices.Max(bytes)
	c.Unlogged = shards == 1 && c.Replicas == 1 && !j.Async()
	c.Relayed = RelaysGain(c, workers, servers)
	return c, nil
}
