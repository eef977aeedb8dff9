package job

// averages reports whether the weights are averaged. Those of a warm start are not: its learning rates fall to 0 instead,
// and one job file serves both the first day and the later ones.
func (j *Job) averages() bool { return j.Spec.Train.AverageWeights && j.Spec.From == nil }

// cannotAverage names the setting that keeps the weights from being averaged, and why; it is empty if there is none.
func (j *Job) cannotAverage() string {
	switch t := &j.Spec.Train; {
	case j.Spec.Search != nil:
		return "spec.search, which changes the tables between its stages"
	case j.Spec.Data.InTime():
		return "spec.data.order: time, where the newest weights count"
	case t.Freeze != nil:
		return "spec.train.freeze, which skips the updates of some layers"
	}
	return ""
}

func (c *checker) average(j *Job) {
	const path = "spec." + autoAverage
	t := &j.Spec.Train
	if o := t.DenseOptimizer; o != nil && o.AverageSteps+o.AverageStops != 0 || t.Optimizer.AverageStops != 0 || !t.AverageWeights && t.Optimizer.AverageSteps != 0 {
		c.fault("spec.train", "fathom fills in average_steps and average_stops: leave them out, and set average_weights")
	}
	if !j.averages() {
		return
	}
	if why := j.cannotAverage(); why != "" {
		c.fault(path, "does not go with %s: leave it out", why)
	} else if !t.Optimizer.EveryRow {
		c.fault(path, "needs spec.train.optimizer.every_row, because the average of every row moves at every step: set that, or leave this out")
	}
}
