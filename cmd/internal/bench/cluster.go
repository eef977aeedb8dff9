package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Training is told how a job goes on that Options.Train trains.
type Training struct {
	// Started is told where the processes of the cluster export their metrics.
	Started func(profile.Endpoints)
	// Restarted is told the name of a process that died.
	Restarted func(process string)
	// Status is told every status of the job, but of one that failed. Its first error
	// ends the training.
	Status func(context.Context, *proto.JobStatus) error
}

// benchCluster measures training on a whole local cluster: every process of
// fathom run, with durable logs. The clock covers steps of the training alone,
// in the middle of one epoch; CPU seconds are those of all processes.
func benchCluster(ctx context.Context, b *bencher) error {
	models := b.Models
	if models == nil {
		models = []string{"deepfm"}
	}
	for _, name := range models {
		if err := b.trainCluster(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (b *bencher) trainCluster(ctx context.Context, name string) (err error) {
	f := &b.Options
	dir, err := os.MkdirTemp("", "fathom-bench-")
	if err != nil {
		return fmt.Errorf("make a working directory: %w", err)
	}
	defer func() {
		if err == nil || ctx.Err() != nil { // else the logs are needed
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	data, err := writeBenchData(dir, f.Fields, f.Batch, f.Batches)
	if err != nil {
		return err
	}
	files, err := data.repeated((f.EpochBatches + f.Batches - 1) / f.Batches)
	if err != nil {
		return err
	}
	lanes, shards := cmp.Or(f.Lanes, min(4, f.Batch)), cmp.Or(f.Shards, 4)
	j, err := f.benchJob(name, data, files, lanes, job.Cluster{Workers: f.Workers, PS: f.Servers, Replicas: f.Replicas, Shards: shards})
	if err != nil {
		return err
	}
	steps := uint64(j.Steps(int64(data.rows * len(files))))
	m := &clusterWatch{job: j, reps: f.Reps, steps: steps}
	if err := b.Train(ctx, j, filepath.Join(dir, "cluster"), m.training()); err != nil {
		return err
	}
	c := benchCase{unit: "samples/s", threads: runtime.GOMAXPROCS(0), work: 1,
		name:  fmt.Sprintf("%s replicas=%d workers=%d ps=%d shards=%d", f.shape(j), f.Replicas, f.Workers, f.Servers, shards),
		extra: map[string]float64{"distinct_rows_per_batch": data.distinct, "steps": m.measuredSteps()}}
	for role, seconds := range m.cpuByRole() {
		c.extra["cpu_seconds_"+role] = seconds
	}
	return b.report(c, m.repeats)
}
