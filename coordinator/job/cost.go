package job

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/coordinator/internal/cost"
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
	tables, err := j.Tables()
	if err != nil {
		return StepCost{}, err
	}
	dense, err := j.Dense()
	if err != nil {
		return StepCost{}, err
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
	on := *j
	on.Spec.Cluster.Workers, on.Spec.Cluster.PS, on.Spec.Cluster.Shards = workers, servers, shards
	c.ShardBytes, c.Relayed = slices.Max(bytes), on.Relays(sizes)
	c.Unlogged = shards == 1 && c.Replicas == 1 && !j.Async()
	return cost.Estimate(c, m, workers, servers), nil
}

// usefulGain is how many times as fast a training must become for twice the workers to be of use.
const usefulGain = 1.25

// trainingSeconds estimates all steps of a training on so many records, or without records one full batch.
func (j *Job) trainingSeconds(records int64, workers int) (seconds float64, err error) {
	stages := []BatchStage{{j.Spec.Train.BatchSize, 1}}
	if records > 0 {
		stages = j.BatchStages(records)
	}
	for _, stage := range stages {
		with := *j
		with.Spec.Train.BatchSize = stage.Batch
		step, err := with.Cost(workers, j.Spec.Cluster.PS, j.Spec.Cluster.Shards)
		if err != nil {
			return 0, err
		}
		seconds += float64(float64(stage.Steps) * step.Seconds)
	}
	return seconds, nil
}

// explainWorkers reports how many workers are of use, and how long they would train.
func (j *Job) explainWorkers(w io.Writer, records int64) error {
	alone, err := j.trainingSeconds(records, 1)
	if err != nil {
		return err
	}
	useful, seconds := 1, alone
	for useful < j.Spec.Train.Lanes {
		more := min(2*useful, j.Spec.Train.Lanes)
		doubled, err := j.trainingSeconds(records, more)
		if err != nil {
			return err
		}
		if doubled*usefulGain > seconds {
			break
		}
		useful, seconds = more, doubled
	}
	fmt.Fprintf(w, "# workers of use with these machines: %d, at %.0f %% efficiency; twice as many would gain less than %.0f %%\n",
		useful, 100*alone/seconds/float64(useful), 100*(usefulGain-1))
	if records > 0 {
		fmt.Fprintf(w, "# time of all steps with so many, estimated: %s\n", (1+time.Duration(seconds))*time.Second)
	}
	return nil
}
