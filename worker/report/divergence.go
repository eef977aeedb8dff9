package report

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/monitor"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// A loss has jumped if it is higher by this share, and chance does not explain that.
const jumpShare = 0.1

// hindsight multiplies a task's constant loss. That constant is fitted on the held-out labels themselves, so it knows of a shift
// in them that no model could.
const hindsight = 1.5

func jumped(loss, from, records float64) bool {
	return from > 0 && loss > (1+jumpShare)*from && lossIsAbove(loss, from, records)
}

// addDivergence warns if the validation loss has jumped while the ranking got worse. Overfitting raises it slowly, or only makes
// the model too confident.
func (r *Result) addDivergence(j *job.Job, splits []*proto.SplitInfo) {
	for i, e := range r.Epochs {
		q, before := e.Valid, r.Epochs[max(i-1, 0)].Valid
		if !monitor.Resampled(j, splits) && jumped(q.LogLoss, before.LogLoss, q.effective()) && q.AUC < before.AUC {
			r.diagnose(fmt.Sprintf("training diverged: the validation loss jumped from %.4f to %.4f at step %d; %s",
				before.LogLoss, q.LogLoss, e.Step, divergenceRemedy(j)))
			return
		}
	}
}

// diagnose warns that the training as a whole has failed.
func (r *Result) diagnose(warning string) {
	r.warnOfScores(warning)
	r.Diagnosed = true
}

// warnOfScores adds warnings about poor scores, unless they only follow from a failed training that is reported already.
func (r *Result) warnOfScores(warnings ...string) {
	if !r.Diagnosed {
		r.Warnings, r.ScoreWarnings = append(r.Warnings, warnings...), append(r.ScoreWarnings, warnings...)
	}
}

// AddWarningsOf adds the warnings that another result of the same model has got.
func (r *Result) AddWarningsOf(other *Result) {
	for _, w := range other.Warnings {
		if slices.Contains(other.ScoreWarnings, w) {
			r.warnOfScores(w)
		} else {
			r.Warnings = append(r.Warnings, w)
		}
	}
}

func divergenceRemedy(j *job.Job) string {
	remedy := "halve learning_rate in spec.train.optimizer and dense_optimizer"
	if !j.Async() && j.Depth() > 0 {
		remedy += ", or lower spec.train.pipeline_depth"
	}
	return remedy
}

// WorseThanConstant returns a failure for each task whose loss on the held-out records is clearly above that of a constant
// prediction. It returns none if the job's scores are not meant to be probabilities of those records' labels.
func (r *Result) WorseThanConstant(j *job.Job, splits []*proto.SplitInfo) (failures []GateFailure) {
	if !monitor.TrueOdds(j, splits) || j.Spec.Train.Listwise > 0 || j.Spec.Data.Retrieval() != nil || r.Recommender != nil {
		return nil
	}
	tasks, margin := j.Spec.Data.Tasks, hindsight
	if len(tasks) == 0 {
		tasks, margin = []job.Task{{Type: model.Binary}}, 1
	}
	for _, task := range tasks {
		var records, loss, constant float64
		for _, split := range []string{"valid", "test"} {
			q := r.Metrics[split]
			if task.Name != "" {
				q = q.Of(task.Name)
			}
			if q.Samples == 0 || task.Type == model.Binary && (q.MeanLabel == nil || !q.AUC.Defined()) {
				continue
			}
			if task.Name == "" {
				q.BaseLoss = baseRateLoss(j, splits, *q.MeanLabel)
			}
			records += q.effective()
			loss += float64(q.effective() * q.LogLoss)
			constant += float64(q.effective() * q.BaseLoss)
		}
		if !jumped(loss/records, margin*constant/records, records) {
			continue
		}
		of := ""
		if task.Name != "" {
			of = " for task " + task.Name
		}
		failures = append(failures, GateFailure{Check: job.CheckModelLogLoss, Task: task.Name, Reason: fmt.Sprintf(
			"the model's held-out loss%s is %s, and that of a constant prediction %s, so training has diverged or overfitted: train fewer epochs, or %s",
			of, Figure(loss/records), Figure(constant/records), divergenceRemedy(j))})
	}
	return failures
}

// baseRateLoss returns the log loss of predicting the training split's share of positives, on records that have another share.
func baseRateLoss(j *job.Job, splits []*proto.SplitInfo, share float64) float64 {
	for _, s := range splits {
		if p := s.GetPositives(); s.GetSplit() == "train" && p > 0 && p < 1 {
			positives := float64(p * j.Spec.Data.NegativeRate) // the split has only this share of the negatives
			p = positives / (positives + 1 - p)
			return -float64(share*kernel.Ln(p)) - float64((1-share)*kernel.Ln(1-p))
		}
	}
	return eval.BaseLogLoss(share)
}
