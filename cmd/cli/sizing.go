package cli

import (
	"cmp"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/manifest"
)

const (
	mib = 1 << 20
	// smallCPU and largeCPU bound the default request of a server or worker, in thousandths.
	smallCPU, largeCPU = 250, 2000
	// defaultWorkerMemory is a worker's limit. Its data are not known before the launch.
	defaultWorkerMemory = 4 * gib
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
		whole, err := j.MemoryOfServers(rows, j.Spec.Cluster.Shards, j.Spec.Cluster.Replicas)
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
	return o, nil
}
