package report

import (
	"cmp"
	"fmt"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/internal/monitor"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
)

// A loss has jumped if it is higher by jumpShare, and by jumpSum over all records, which a few of them cannot cause.
const jumpShare, jumpSum = 0.1, 20

// addDivergence warns if the validation loss has jumped while the ranking got worse, or has always been far above that of a
// constant. Overfitting raises it slowly, or only makes the model too confident.
func (r *Result) addDivergence(j *job.Job, splits []*proto.SplitInfo) {
	jumped := func(q *Quality, from float64) bool {
		return from > 0 && q.LogLoss > (1+jumpShare)*from && (q.LogLoss-from)*q.effective() > jumpSum
	}
	seen := ""
	useless := len(r.Epochs) > 0 && monitor.TrueOdds(j, splits)
	for i, e := range r.Epochs {
		q, before := e.Valid, r.Epochs[max(i-1, 0)].Valid
		if seen == "" && !monitor.Resampled(j, splits) && jumped(q, before.LogLoss) && q.AUC < before.AUC {
			seen = fmt.Sprintf("jumped from %.4f to %.4f at step %d", before.LogLoss, q.LogLoss, e.Step)
		}
		constant := q.BaseLoss
		if q.MeanLabel != nil {
			constant = cmp.Or(constant, eval.BaseLogLoss(*q.MeanLabel))
		}
		useless = useless && q.AUC.Defined() && jumped(q, 1.5*constant)
	}
	if useless {
		seen = "was far above that of a constant prediction every time"
	}
	if seen == "" {
		return
	}
	remedy := "halve learning_rate in spec.train.optimizer and dense_optimizer"
	if !j.Async() && j.Depth() > 0 {
		remedy += ", or lower spec.train.pipeline_depth"
	}
	if j.Spec.Defaults < job.DefaultsNewest {
		remedy = fmt.Sprintf("set spec.defaults: %d, or %s", job.DefaultsNewest, remedy)
	}
	r.Warnings = append(r.Warnings, "training diverged: the validation loss "+seen+"; "+remedy)
}
