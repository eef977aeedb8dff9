package onnx

import (
	"strconv"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
)

// denseInputs adds an input [n, size] for each dense input, and returns them side by side as the network sees them.
func (b *builder) denseInputs() onnx.Value {
	var all []onnx.Value
	for _, in := range b.job.Spec.Data.Dense {
		x := b.withMissing(b.Input(in.Name, onnx.Float32, "n", strconv.Itoa(in.Size)))
		absent := b.Do("IsNaN", x)
		if in.Transform == "log" {
			x = b.signedLog(x)
		}
		if in.Deviation != 0 {
			x = b.Do("Div", b.Do("Sub", x, b.Scalar(in.Mean)), b.Scalar(in.Deviation))
			x = b.Do("Min", b.Do("Max", x, b.Scalar(-job.StandardMax)), b.Scalar(job.StandardMax))
		}
		all = append(all, b.Do("Where", absent, b.Scalar(0), x))
	}
	return b.joined(all)
}
