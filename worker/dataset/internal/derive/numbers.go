package derive

import (
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// Numbers are the parts of a record that are no keys: the labels of the tasks, and the dense inputs.
type Numbers struct {
	Tasks []job.Task
	Dense []job.DenseInput
}

// NumbersOf returns the tasks and the dense inputs of a job, with their defaults.
func NumbersOf(d job.Data) (n Numbers) {
	for _, t := range d.Tasks {
		n.Tasks = append(n.Tasks, t.WithDefaults())
	}
	for _, in := range d.Dense {
		n.Dense = append(n.Dense, in.WithDefaults())
	}
	return n
}

// Apply binarizes the labels of a batch, and standardizes its dense inputs.
func (n Numbers) Apply(b *block.Batch) {
	for i := 0; i < b.N && len(b.Targets) > 0; i++ {
		b.Labels[i] = n.Tasks[0].Binarized(b.Targets[i*len(n.Tasks)])
	}
	for rest := b.Dense; len(rest) > 0; {
		for k := range n.Dense {
			in := &n.Dense[k]
			for i, x := range rest[:in.Size] {
				if x != x {
					rest[i] = 0
				} else if in.Deviation != 0 {
					rest[i] = min(max((x-in.Mean)/in.Deviation, -job.StandardMax), job.StandardMax)
				}
			}
			rest = rest[in.Size:]
		}
	}
}
