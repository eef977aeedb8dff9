package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/launch"
	"github.com/fathom-train/fathom/deploy/manifest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
)

const (
	mib = 1 << 20
	// smallCPU and largeCPU bound the default request of a server or worker, in thousandths.
	smallCPU, largeCPU = 250, 2000
	// defaultWorkerMemory is a worker's limit. Its data are not known before the launch.
	defaultWorkerMemory = 4 * gib
	// leastVolume is the default volume of a small job's servers. Larger ones grow in steps of half of it.
	leastVolume = 20 * gib
	// sizeMax bounds --rows and --train-rows, so that no size that follows from them overflows.
	sizeMax = 1 << 40
)

// sized returns the options with the resources that no flag gave. They grow with the model,
// up to 8 GiB of tables or two million weights in the network. They do not depend on the number
// of servers, so that adding one restarts no others.
func (f *manifestFlags) sized(j *job.Job) (manifest.Options, error) {
	o := f.o
	rows, known, err := j.RowsMax(f.rows)
	if err != nil {
		return o, err
	}
	size := o.ServerMemory
	if known || f.rows > 0 {
		few := j
		if j.ShardsOpen() {
			few = j.WithShards(job.ShardsFor(1, 0))
		}
		whole, err := few.MemoryOfServers(rows, few.Spec.Cluster.Shards, j.Spec.Cluster.Replicas)
		if err != nil {
			return o, err
		}
		size = roundUp(max(whole.Wanted, whole.Total*6/5), 64*mib)
	}
	if f.server == 0 {
		o.Requests.ServerMemory = size
	}
	weights, err := j.DenseParameters()
	if err != nil {
		return o, err
	}
	cpu := int(min(largeCPU, max(smallCPU*(size/gib), weights/1000, smallCPU)))
	o.ServerCPU, o.WorkerCPU = cmp.Or(o.ServerCPU, cpu), cmp.Or(o.WorkerCPU, cpu)
	o.Requests.ControlCPU = max(100, cpu/4)
	o.Requests.ControlMemory = max(256*mib, 512*mib*int64(cpu)/largeCPU)
	if o.WorkerMemory = f.worker * gib; f.worker == 0 {
		o.WorkerMemory, o.Requests.WorkerMemory = defaultWorkerMemory, defaultWorkerMemory*int64(cpu)/largeCPU
	}
	return o, f.planSpace(j, &o)
}

// planSpace gives the options the volumes, the temporary space and the coordinators' memory that no flag gave.
func (f *manifestFlags) planSpace(j *job.Job, o *manifest.Options) error {
	k, size := j.Spec.Cluster, job.Size{Records: f.records, IDs: f.rows}
	servers := o.ServersByPool(j)
	var needs job.Needs
	// Like the memory, a pool's volumes are planned for all shards, which it may have to take over.
	volume := func(pool string) (_ string, err error) {
		needs, err = j.Needs(size, k.Shards, max(servers[pool], k.Replicas), o.Follow != nil)
		planned := strconv.FormatInt(max(leastVolume, roundUp(needs.ServerDisk, leastVolume/2))/gib, 10) + "Gi"
		return cmp.Or(f.o.ServerStorage, f.volumes[pool], planned), err
	}
	o.Pools = slices.Clone(o.Pools)
	for i, p := range o.Pools {
		planned, err := volume(p.Name)
		if err != nil {
			return err
		}
		o.Pools[i].Storage = cmp.Or(p.Storage, planned)
	}
	var err error
	if o.ServerStorage, err = volume(""); err != nil {
		return err
	}
	o.CoordinatorMemory, o.EvaluationMemory = f.coordinator*gib, needs.ScoreMemory/(128*mib)*(128*mib)
	o.CoordinatorScratch = scratch(f.coordinatorScratch, needs.Scores)
	var onWorker, onServer int64
	switch {
	case o.Follow != nil:
		onWorker = needs.Export
	case o.Publish.Models != "": // the workers have ended by then
		onServer = needs.Export
	}
	if j.Spec.Budget.Serves() { // a worker searches in the full model
		onWorker = needs.Export
	}
	o.WorkerScratch, o.ServerScratch = scratch(f.workerScratch, onWorker), scratch(f.serverScratch, onServer)
	return nil
}

// scratch is temporary space of so many GiB if they are given. What is only estimated is not enforced, because
// Kubernetes evicts a pod that exceeds it; and less than 1 GiB is not worth a request.
func scratch(given, estimated int64) manifest.Scratch {
	if given == 0 && estimated < gib {
		return manifest.Scratch{}
	}
	return manifest.Scratch{Bytes: cmp.Or(given*gib, roundUp(estimated, gib)), Enforced: given > 0}
}

func checkSize(s job.Size) error {
	for _, f := range []struct {
		flag string
		n    int64
	}{{"--train-rows", s.Records}, {"--rows", s.IDs}} {
		switch {
		case f.n < 0:
			return fault.Input(fmt.Errorf("%s %d: must not be negative", f.flag, f.n))
		case f.n > sizeMax:
			return fault.Input(fmt.Errorf("%s %d: must be at most %d", f.flag, f.n, int64(sizeMax)))
		}
	}
	return nil
}

// planShards returns the job with the default number of shards for its rows. Coordinators read a job file that is
// followed by themselves, and so what they follow is told the number.
func (f *manifestFlags) planShards(j *job.Job, followed *proto.FollowJob) (*job.Job, error) {
	if err := checkSize(job.Size{Records: f.records, IDs: f.rows}); err != nil {
		return nil, err
	}
	for _, n := range []int64{f.coordinator, f.coordinatorScratch, f.serverScratch, f.workerScratch} {
		if n < 0 || n > 1<<20 {
			return nil, fault.Input(fmt.Errorf("--coordinator-memory and the scratch flags take 1 to %d GiB, not %d", 1<<20, n))
		}
	}
	planned, err := j.ForIDs(f.rows)
	if err != nil {
		return nil, err
	}
	if n := planned.Spec.Cluster.Shards; followed != nil && n != j.Spec.Cluster.Shards {
		followed.Sets = append(slices.Clip(followed.Sets), "spec.cluster.shards="+strconv.Itoa(n))
		f.o.Follow.Sets = followed.Sets
	}
	return planned, nil
}

// keepLaunched replaces defaults by what a job that was launched before has: its volumes, and its shards.
func (f *manifestFlags) keepLaunched(ctx context.Context, c *launch.Cluster, j *job.Job, dial launch.Dialer) (_ *job.Job, err error) {
	if f.volumes, err = c.ServerStorage(ctx, j.Metadata.Name); err != nil || !j.ShardsOpen() {
		return j, err
	}
	kept := *j
	kept.Spec.Cluster.Shards, err = c.Shards(ctx, j, dial)
	return &kept, err
}

// warnOfIdle tells of workers and servers that would have nothing to do.
func (a *app) warnOfIdle(j *job.Job, records int64) {
	for _, warning := range j.Idle(records) {
		fmt.Fprintf(a.err, "%s: %s\n", j.Metadata.Name, warning)
	}
}
