package request

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

// The values of spec.launch.layout.
const (
	LayoutAuto    = "auto"
	LayoutCluster = "cluster"
	LayoutPod     = "pod"
)

const (
	// A small job has at most so many embedding rows, records and weights in its network. One worker trains it in minutes.
	smallRows, smallRecords, smallWeights = 2_000_000, 10_000_000, 2_000_000
	// podCheckpointMinutes bounds what a job in one pod loses with it, unless the job says how often it makes checkpoints.
	podCheckpointMinutes = 5
)

// inOnePod decides the layout. A job that has volumes keeps them.
func (j *Job) inOnePod(hasVolumes bool) (bool, error) {
	obstacle := j.needsCluster()
	if hasVolumes {
		obstacle = errors.New("the job has begun in a cluster, whose volumes have what it has trained")
	}
	switch j.Launch.Layout {
	case "", LayoutCluster:
		return false, nil
	case LayoutPod:
		if obstacle != nil {
			return false, fault.Input(fmt.Errorf("--layout pod is not possible: %w", obstacle))
		}
		return true, nil
	case LayoutAuto:
		if obstacle != nil || j.planner.o.Repeatable || j.asksForCluster() {
			return false, nil
		}
		return j.small()
	}
	return false, fault.Input(fmt.Errorf("--layout %s: want %s, %s or %s", j.Launch.Layout, LayoutAuto, LayoutCluster, LayoutPod))
}

// needsCluster is why one pod cannot run the job, or nil.
func (j *Job) needsCluster() error {
	switch l := j.Launch; {
	case l.Publish == "":
		return errors.New("without --publish, the model would be lost with the pod")
	case l.Follow || j.planner.o.Standing:
		return errors.New("one pod trains only one job")
	case len(l.Pool) > 0 || len(l.Etcd) > 0 || len(l.Secret) > 0 || l.PageHost != "":
		return errors.New("--pool, --etcd, --secret and --page-host need a cluster")
	}
	return nil
}

// asksForCluster reports whether the job says how its cluster is to be.
func (j *Job) asksForCluster() bool {
	sized := slices.ContainsFunc([]string{"workers", "ps", "replicas", "shards"}, func(name string) bool { return j.given["spec.cluster."+name] })
	return sized || j.Launch.ServerStorage != ""
}

func (j *Job) small() (bool, error) {
	byTable, known, err := j.RowsMax(j.Launch.Rows)
	if err != nil || !known && j.Launch.Rows == 0 {
		return false, err
	}
	rows := j.Launch.Rows
	if known {
		rows = 0
		for _, n := range byTable {
			rows += n
		}
	}
	records := j.Launch.TrainRows
	if made := j.Spec.Data.Synthetic; made != nil {
		records = int64(made.TrainRows)
	}
	weights, err := j.DenseParameters()
	return rows <= smallRows && records <= smallRecords && weights <= smallWeights, err
}

// forOnePod returns the job with one process of each kind, and with checkpoints. It trains the same model.
func forOnePod(j *job.Job) *job.Job {
	one := j.WithShards(1)
	one.Spec.Cluster.Workers, one.Spec.Cluster.PS, one.Spec.Cluster.Replicas = 1, 1, 1
	if c := &one.Spec.Checkpoint; c.EverySteps == 0 && c.EveryMinutes == 0 {
		c.EveryMinutes = podCheckpointMinutes
	}
	return one
}
