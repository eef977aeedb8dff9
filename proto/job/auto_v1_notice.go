package job

import (
	"slices"
	"strings"
)

// Coupled describes the defaults of version 1 that the job's own settings have turned off. It returns nothing for a job
// that names its version.
func (j *Job) Coupled(given Given) string {
	if given["spec.defaults"] || j.Spec.Data.Retrieval() != nil {
		return ""
	}
	t := &j.Spec.Train
	var all []string
	note := func(cause string, is bool, defaults ...string) {
		var lost []string
		for _, path := range defaults {
			if is && !given["spec."+path] && !slices.Contains(j.Spec.Auto, path) {
				lost = append(lost, strings.TrimPrefix(path, "train."))
			}
		}
		if len(lost) > 0 {
			all = append(all, cause+" turns off the defaults of "+strings.Join(lost, ", "))
		}
	}
	const optimizer = "setting an optimizer or its learning_rate"
	lost := []string{rowOptimizer + autoDecay, rowOptimizer + ".schedule", rowOptimizer + autoLookAhead}
	if len(j.Spec.Model.Hidden) > 0 && j.Spec.Model.Tower == "" {
		lost = append(lost, autoHidden, autoBatchNorm)
	}
	note(optimizer, !j.defaultRates(), lost...)
	note("setting weight_decay", j.defaultRates() && t.Optimizer.WeightDecay > 0, rowOptimizer+".coupled", rowOptimizer+autoEveryRow)
	note("setting epochs", t.Epochs > 1 && j.Spec.Data.validates() && given["spec."+autoEpochs], autoStopping, autoRestoreBest, autoAverage)
	if len(all) == 0 {
		return ""
	}
	return strings.Join(all, "; ") + ". Add spec.defaults: 2 to keep the other defaults, or spec.defaults: 1 to train as before without this notice"
}

// LosesBest reports whether a job of version 1 ends with its last model, and not its best, only because it has no place for checkpoints.
func (j *Job) LosesBest() bool {
	return !j.hasRecipe() && slices.Contains(j.Spec.Auto, autoRestoreBest) && j.Spec.Checkpoint.Dir == "" && j.Spec.From == nil
}
