package job

import "github.com/fathom-train/fathom/compute/model"

// WithoutInt8 returns the job without compute: int8, which applies only to training. Earlier releases can then score its model.
func (j Job) WithoutInt8() *Job {
	if j.Spec.Train.Compute == model.Int8 {
		j.Spec.Train.Compute = model.F32
	}
	return &j
}
