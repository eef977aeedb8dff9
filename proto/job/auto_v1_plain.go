package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/model"
)

// Batch normalization gets the most out of embeddings of ids, if there are enough labels. With few of them its statistics
// are noise, and it magnifies rare values until the model is worse than a constant. Fitted features do not need it. Such
// jobs get the plain defaults of this file in version 1.

const (
	autoBatchNorm   = "model.batch_norm"
	autoMetric      = "train.monitor.metric"
	autoStopping    = "train.early_stopping"
	autoPlateau     = "train.plateau"
	autoAverage     = "train.average_weights"
	autoPeriod      = rowOptimizer + ".average_steps"
	autoCalibration = "calibration.method"
	autoLinearDecay = "train.linear_weight_decay"

	// autoFewLabels is below how many records of the rarer label a job has the plain defaults.
	autoFewLabels = 10_000
	// autoScarceLabels is below how many a network learns little, so that the linear part must be free to do the work.
	autoScarceLabels = 500
	// plainDecayRows takes the place of autoDecayRows where validations end the training. Without decay, the second epoch
	// overfits; beyond this, there is hardly time for one.
	plainDecayRows = 5_000_000
	// averagedPatience is that of early stopping. An average improves in small steps, so one more miss is allowed.
	averagedPatience = 3
	// averagedPrior is Job.prior for a network whose weights are averaged, and so may be noisier.
	averagedPrior = 300
)

// engineered reports whether an input or a label is scaled to fit the data, or a field is a sequence or made from others.
func (d Data) engineered() bool {
	return len(d.Dense) > 0 || d.HasSequences() || !d.allBinary() || slices.ContainsFunc(d.Fields, func(f Field) bool {
		return f.Transform == TransformQuantile || f.Transform == TransformStandard || f.Part != "" || f.Crossed() || f.Statistic != ""
	})
}

// openPlain leaves open what the plain defaults change. They are for a training from scratch that validations end.
func (o opener) openPlain() {
	j, t := o.job, &o.job.Spec.Train
	if slices.Contains(j.Spec.Auto, autoEpochs) && j.Spec.Data.validates() && j.Spec.From == nil && j.Spec.Search == nil {
		o.open(autoMetric)
		if t.PositiveWeight == 0 || t.PositiveWeight == 1 { // otherwise the user wants other odds
			o.open(autoCalibration)
		}
		if !o.given(autoPlateau) {
			o.open(autoAverage)
		}
		if slices.Contains(j.Spec.Auto, rowOptimizer+autoDecay) {
			o.open(autoLinearDecay)
		}
	}
	if t.AverageWeights || slices.Contains(j.Spec.Auto, autoAverage) {
		j.Spec.Auto = append(slices.DeleteFunc(j.Spec.Auto, func(path string) bool { return path == autoPeriod }), autoPeriod)
	}
}

// plain reports whether the job has the plain defaults, given the number of training records with the rarer label.
func (j *Job) plain(rarer float64) bool {
	open := func(path string) bool { return slices.Contains(j.Spec.Auto, path) }
	if j.Spec.From != nil || j.Spec.Model.Normalizes() && !open(autoBatchNorm) {
		return false
	}
	validated := open(autoMetric) || open(autoAverage) // see openPlain
	return j.Spec.Data.engineered() || j.Spec.Model.Name == model.Custom || rarer < autoFewLabels && validated && open(rowOptimizer+autoRate)
}

// settlePlain works out the open settings of this file. decays says that the job has the default weight decay, if it leaves that open.
func (j *Job) settlePlain(open func(path string) bool, plain, decays bool) {
	t := &j.Spec.Train
	if plain && open(autoBatchNorm) {
		j.Spec.Model.BatchNorm = false
	}
	if open(autoAverage) {
		everyRow := t.Optimizer.EveryRow
		if open(rowOptimizer + autoEveryRow) {
			everyRow = decays
		}
		t.AverageWeights = plain && everyRow && j.cannotAverage() == "" && t.Monitor.PerEpoch == 1 && t.BatchDoublings == 0 &&
			t.NewRowBoost == 0 && (t.FrequentShare == 0 || t.Optimizer.LookAhead > 0 || open(rowOptimizer+autoLookAhead)) // as released
	}
	if (plain || j.averages()) && open(autoMetric) && t.PositiveWeight == 1 {
		t.Monitor.Metric = MetricLogLoss // far less noisy than the AUC where a label is rare
	}
	if plain && open(autoCalibration) {
		j.Spec.Calibration.Method = CalibrationPlatt
	}
	if !open(autoPeriod) {
		return
	}
	stopping := Train{Plateau: &Plateau{}, EarlyStopping: &EarlyStopping{}}.withDefaults()
	if j.averages() { // which takes the noise out, as lower learning rates would
		stopping.Plateau, stopping.EarlyStopping.Patience = nil, averagedPatience
	}
	if open(autoPlateau) {
		t.Plateau = stopping.Plateau
	}
	if open(autoStopping) {
		t.EarlyStopping = stopping.EarlyStopping
	}
}
