package request

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
	"github.com/fathom-train/fathom/proto/text/show"
)

const (
	mib, gib = 1 << 20, 1 << 30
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
// up to 8 GiB of tables or two million weights in the network, and a worker's cores also with the records. A server's
// cores follow those of a worker. They do not depend on the number of servers or workers, so that adding one restarts no others.
func (f *planner) sized(j *job.Job) (manifest.Options, error) {
	o := f.o
	size, err := modelMemory(j, f.Size(), o.ServerMemory)
	if err != nil {
		return o, err
	}
	if f.ServerMemory == 0 {
		o.Requests.ServerMemory = size
	}
	cpu, err := cpuForModel(j, size)
	if err != nil {
		return o, err
	}
	forRecords, err := cpuForRecords(j, f.TrainRows)
	if err != nil {
		return o, err
	}
	workerCPU := max(cpu, forRecords)
	o.WorkerCPU = cmp.Or(o.WorkerCPU, workerCPU)
	keepsUp, err := cpuToKeepUp(j, f.TrainRows, o.WorkerCPU)
	if err != nil {
		return o, err
	}
	o.ServerCPU = cmp.Or(o.ServerCPU, max(cpu, keepsUp))
	o.Requests.ControlCPU = max(100, cpu/4)
	o.Requests.ControlMemory = max(256*mib, 512*mib*int64(cpu)/largeCPU)
	o.WorkerMemory = int64(f.WorkerMemory) * gib
	if f.WorkerMemory == 0 {
		o.WorkerMemory = defaultWorkerMemory
		o.Requests.WorkerMemory = defaultWorkerMemory * int64(min(workerCPU, largeCPU)) / largeCPU
	}
	return o, f.planSpace(j, &o)
}

// modelMemory is what a server with all shards would need, or else unknown if neither the job nor size tells its rows.
func modelMemory(j *job.Job, size job.Size, unknown int64) (int64, error) {
	_, known, err := j.RowsMax(size.IDs)
	if err != nil || !known && size.IDs <= 0 {
		return unknown, err
	}
	few := j
	if j.ShardsOpen() {
		few = j.WithShards(job.ShardsFor(1, 0))
	}
	whole, err := few.MemoryFor(size, few.Spec.Cluster.Shards, j.Spec.Cluster.Replicas)
	return roundUp(max(whole.Wanted, whole.Total*6/5), 16*mib), err
}

// cpuForModel is the request of a pod for a model that takes so much memory.
func cpuForModel(j *job.Job, memory int64) (int, error) {
	weights, err := j.DenseParameters()
	return int(min(largeCPU, max(smallCPU*(memory/gib), weights/1000, smallCPU))), err
}

// workerSizes are the cores of a worker above so many records. They fill a machine of 4, 8 or 16 cores, but for one core that
// the node keeps for itself.
var workerSizes = []struct {
	records int64
	cores   int
}{{25_000_000, 3}, {50_000_000, 7}, {100_000_000, 15}}

// sizeGain is how many times as fast a worker must compute on the next size of machine for that to be of use.
const sizeGain = 1.25

// cpuForRecords is the least request of a worker that trains on so many records, with no more cores than are of use.
func cpuForRecords(j *job.Job, records int64) (cpu int, err error) {
	if made := j.Spec.Data.Synthetic; made != nil {
		records = made.TrainRows
	}
	before := math.Inf(1)
	for _, size := range workerSizes {
		if records <= size.records {
			break
		}
		step, err := usualStep(j, records, size.cores)
		if err != nil {
			return 0, err
		}
		if step.Compute*sizeGain > before {
			break
		}
		cpu, before = 1000*size.cores, step.Compute
	}
	return cpu, nil
}

// usualStep estimates a step on a default cluster, so that no request depends on the number of pods.
func usualStep(j *job.Job, records int64, cores int) (cost.Step, error) {
	if records > 0 {
		j = j.ForRows(records)
	}
	usual := (&job.Job{}).WithDefaults().Spec.Cluster
	return cost.StepOf(j, cost.Machines{Cores: cores}, usual.Workers, usual.PS, usual.Shards)
}

// cpuToKeepUp is the request with which the servers of a default cluster keep its workers busy, by the estimate of a step. It is
// in whole cores and at most that of a worker, so that a server fits the same machines. It is 0 beside a worker of one thread.
func cpuToKeepUp(j *job.Job, records int64, workerCPU int) (int, error) {
	cores := workerCPU / 1000
	if cores < 2 {
		return 0, nil
	}
	step, err := usualStep(j, records, cores)
	if err != nil {
		return 0, err
	}
	return 1000 * min(cores, int(step.CoresToKeepUp())), nil
}

// WithCores returns the size with the cores of a worker and of a server whose pods request so many thousandths of a
// processor, or with 0 the default for data of that size.
func WithCores(j *job.Job, size job.Size, workerCPU, serverCPU int) (job.Size, error) {
	memory, err := modelMemory(j, size, 0)
	if err != nil {
		return size, err
	}
	cpu, err := cpuForModel(j, memory)
	if err != nil {
		return size, err
	}
	forRecords, err := cpuForRecords(j, size.Records)
	if err != nil {
		return size, err
	}
	workerCPU = cmp.Or(workerCPU, max(cpu, forRecords))
	keepsUp, err := cpuToKeepUp(j, size.Records, workerCPU)
	size.Cores = max(1, workerCPU/1000)
	size.ServerCores = max(1, cmp.Or(serverCPU, max(cpu, keepsUp))/1000)
	return size, err
}

// planSpace gives the options the volumes, the temporary space and the coordinators' memory that no flag gave.
func (f *planner) planSpace(j *job.Job, o *manifest.Options) error {
	k := j.Spec.Cluster
	size := f.Size()
	servers := o.ServersByPool(j)
	var needs cost.Needs
	// Like the memory, a pool's volumes are planned for all shards, which it may have to take over.
	volume := func(pool string) (_ string, err error) {
		needs, err = cost.NeedsOf(j, size, k.Shards, max(servers[pool], k.Replicas), o.Follow != nil)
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
	o.CoordinatorMemory, o.EvaluationMemory = int64(f.CoordinatorMemory)*gib, needs.ScoreMemory/(128*mib)*(128*mib)
	o.CoordinatorScratch = scratch(f.CoordinatorScratch, needs.Scores)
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
	o.WorkerScratch, o.ServerScratch = scratch(f.WorkerScratch, onWorker), scratch(f.ServerScratch, onServer)
	return nil
}

// scratch is temporary space of so many GiB if they are given. What is only estimated is not enforced, because
// Kubernetes evicts a pod that exceeds it; and less than 1 GiB is not worth a request.
func scratch(given int, estimated int64) manifest.Scratch {
	if given == 0 && estimated < gib {
		return manifest.Scratch{}
	}
	return manifest.Scratch{Bytes: cmp.Or(int64(given)*gib, roundUp(estimated, gib)), Enforced: given > 0}
}

// CheckSize refuses values of --rows, --waiting and --train-rows that cannot be meant.
func CheckSize(s job.Size) error {
	for _, f := range []struct {
		flag string
		n    int64
	}{{"--train-rows", s.Records}, {"--rows", s.IDs}, {"--waiting", s.Waiting}} {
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
func (f *planner) planShards(j *job.Job, followed *proto.FollowJob) (*job.Job, error) {
	if err := CheckSize(f.Size()); err != nil {
		return nil, err
	}
	for _, n := range []int{f.CoordinatorMemory, f.CoordinatorScratch, f.ServerScratch, f.WorkerScratch} {
		if n < 0 || n > 1<<20 {
			return nil, fault.Input(fmt.Errorf("--coordinator-memory and the scratch flags take 1 to %d GiB, not %d", 1<<20, n))
		}
	}
	planned, err := j.ForIDs(f.Rows)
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
func (f *planner) keepLaunched(ctx context.Context, c *launch.Cluster, j *job.Job, dial launch.Dialer) (_ *job.Job, err error) {
	if f.volumes, err = c.ServerStorage(ctx, j.Metadata.Name); err != nil || !j.ShardsOpen() {
		return j, err
	}
	kept := *j
	kept.Spec.Cluster.Shards, err = c.Shards(ctx, j, dial)
	return &kept, err
}

// serverMemory plans the memory of each of some servers that have some of the
// shards: what they want, or need and a fifth more, in whole GiB; or what is given by
// a flag, if the rows that are known fit in.
func serverMemory(j *job.Job, shards, servers int, size job.Size, given int64, flag string) (int64, error) {
	_, known, err := j.RowsMax(size.IDs)
	if err != nil {
		return 0, err
	}
	if !known && size.IDs <= 0 {
		if given > 0 {
			return given, nil
		}
		return 0, fault.Input(errors.New("how much memory do the servers need? Give --rows (fathom data inspect counts them) or --server-memory"))
	}
	m, err := j.MemoryFor(size, shards, servers)
	if err != nil {
		return 0, err
	}
	if given > 0 && m.Wanted > given {
		spread := "spread the shards over more servers (spec.cluster.ps)"
		if k := j.Spec.Cluster; k.Shards <= k.PS {
			spread = fmt.Sprintf("use more than %d shards (spec.cluster.shards, or fathom reshard once the job runs), and if that is not enough more servers (spec.cluster.ps)", k.Shards)
		}
		return 0, fault.Input(fmt.Errorf("a server needs %s (%s of it rows), %s gives it %s: give more, or %s",
			show.Bytes(uint64(m.Wanted)), show.Bytes(uint64(m.Rows)), flag, show.Bytes(uint64(given)), spread))
	}
	if given > 0 {
		return given, nil
	}
	return roundUp(max(m.Wanted, m.Total*6/5), gib), nil
}

func roundUp(n, step int64) int64 { return (n + step - 1) / step * step }

// planner turns the settings of one job into the options of its objects.
type planner struct {
	job.Launch
	o manifest.Options
	// volumes are the sizes of the servers' volumes that there are, by pool.
	volumes map[string]string
}

// options plans the resources.
func (f *planner) options(j *job.Job) (manifest.Options, error) {
	if err := f.planPools(j); err != nil {
		return f.o, err
	}
	return f.sized(j)
}
