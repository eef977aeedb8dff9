package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job/cost"
	"github.com/fathom-train/fathom/shard"
)

// Machines are the speeds that an estimate assumes, and StepCost is the estimate.
type (
	Machines = cost.Machines
	StepCost = cost.Step
)

// Cost estimates a step of the job on so many workers, servers and shards, with typical machines (docs/scaling.md).
// The job must be valid.
func (j *Job) Cost(workers, servers, shards int) (StepCost, error) {
	return j.CostOn(cost.Typical(), workers, servers, shards)
}

// CostOn is Cost with other machines.
func (j *Job) CostOn(m Machines, workers, servers, shards int) (StepCost, error) {
	c, err := j.costs(workers, servers, shards)
	if err != nil {
		return StepCost{}, err
	}
	return cost.Estimate(c, m, workers, servers), nil
}

// costs returns what the estimates need to know of the job on such a cluster.
func (j *Job) costs(workers, servers, shards int) (cost.Job, error) {
	tables, err := j.Tables()
	if err != nil {
		return cost.Job{}, err
	}
	dense, err := j.Dense()
	if err != nil {
		return cost.Job{}, err
	}
	c := cost.Job{Batch: j.Spec.Train.BatchSize, Lanes: j.Spec.Train.Lanes, Shards: shards, Replicas: min(j.Spec.Cluster.Replicas, servers), Depth: j.Depth(),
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
	c.Relayed = cost.RelaysGain(c, workers, servers)
	return c, nil
}
