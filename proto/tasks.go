package proto

import (
	"maps"
)

// Of returns the map of a task, which is the calibration's own in a job without tasks.
func (c *Calibration) Of(task int) (slope, offset float32) {
	if task < len(c.GetTasks()) {
		c = c.Tasks[task]
	}
	return c.GetSlope(), c.GetOffset()
}

// Of returns the score of the named task, and s itself if it has none of that name.
func (s *Score) Of(task string) *Score {
	for _, t := range s.GetTasks() {
		if t.GetTask() == task {
			return t
		}
	}
	return s
}

// Metrics returns all that are defined, by name. Those of a task are called task/metric.
func (s *Score) Metrics() map[string]float64 {
	all := map[string]float64{"logloss": s.GetLogLoss()}
	if !s.GetOneLabel() {
		all["auc"] = s.GetAuc()
	}
	if s.GetGaucSamples() > 0 {
		all["gauc"] = s.GetGauc()
	}
	maps.Copy(all, s.GetValues())
	for _, t := range s.GetTasks() {
		for name, value := range t.Metrics() {
			all[t.GetTask()+"/"+name] = value
		}
	}
	return all
}
