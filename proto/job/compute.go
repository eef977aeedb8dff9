package job

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
)

const autoCompute = "train.compute"

// "Products of bytes" in e2e/measure/README.md has the measurements for this rule.
const (
	// bytesFrom is the number of multiplications in the forward passes of a training from which bytes save half a CPU second.
	bytesFrom = 25e9
	// likelyEpochs is about when a training with a higher limit stops early.
	likelyEpochs = 10
	// byteLane is the least number of records in a lane that pays for rounding the weights.
	byteLane = 8
)

var computeRule = defaultRule{autoCompute, cases{
	{"The job is a warm start, or has `spec.search`, `dense` inputs or lanes of under 8 records.", "`f32`"},
	{"A task is neither binary nor has the Tweedie loss.", "`f32`"},
	{"The model is `deepfm` with a plain MLP without batch normalization, and R × the MLP's weights × the epochs, up to 10, is at least 25 billion.", "`int8`"},
}, "Products of bytes take half the time, and the quality suite shows no loss for such jobs.", func(r resolver) any {
	pays := r.multiplications() >= bytesFrom && r.Train.BatchSize >= byteLane*r.Train.Lanes
	return only(pays && r.suitsBytes(), model.Int8)
}}

// suitsBytes reports whether the job is of a kind that was measured in int8, and has lost nothing.
func (r resolver) suitsBytes() bool {
	m := &r.Model
	plain := m.Name == "deepfm" && cmp.Or(m.Tower, model.MLP) == model.MLP && !m.Normalizes() && len(r.Data.Dense) == 0
	otherTask := func(t Task) bool { return cmp.Or(t.Type, model.Binary) != model.Binary && t.Loss != model.Tweedie }
	return plain && !slices.ContainsFunc(r.Data.Tasks, otherTask) && !r.is(kindWarm|kindSearch)
}

// multiplications estimates the multiplications of the hidden layers in all forward passes.
func (r resolver) multiplications() float64 {
	inputs, weights := len(r.Data.ResolvedFields())*r.Model.EmbeddingDim, 0
	for _, outputs := range r.Model.Hidden {
		weights += inputs * outputs
		inputs = outputs
	}
	return float64(r.Records) * float64(min(r.Train.Epochs, likelyEpochs)) * float64(weights)
}

// WithoutInt8 returns the job without compute: int8, which applies only to training. Earlier releases can then score its model.
func (j Job) WithoutInt8() *Job {
	if j.Spec.Train.Compute == model.Int8 {
		j.Spec.Train.Compute = model.F32
	}
	return &j
}
