package gate

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// In a job with tasks, the checks of the labels run once for each task, and for each class. A mean over them could hide that one
// is broken.

// task returns the statistics of a task in the recent files that have labels for it.
func (h history) task(name string) (all []report.TaskStats) {
	for _, f := range h.files {
		if t := f.Task(name); t.Labels > 0 {
			all = append(all, t)
		}
	}
	return all
}

func (h history) numbers(task string) (all []*report.NumberStats) {
	for _, t := range h.task(task) {
		if t.Numbers != nil {
			all = append(all, t.Numbers)
		}
	}
	return all
}

// only returns the history as a job with one task's label would have it, with a metric of that task as the AUC.
func (h history) only(task string, metric func(report.TaskStats) *float64) (own history) {
	for _, f := range h.files {
		one := only(task, f)
		one.AUC = metric(f.Task(task))
		own.add(one.FileStats)
	}
	own.explained = h.explained
	return own
}

// only returns a file as a job with one task's label would have counted it.
func only(task string, f report.FileStats) *measured {
	t := f.Task(task)
	return &measured{Name: f.Name, Failed: f.Failed, Records: t.Labels, LabelRate: t.LabelRate, LabelRateSize: t.LabelRateSize}
}

// labels checks how the labels of a file are distributed.
func (c checks) labels(m *measured, h history) {
	if len(m.Tasks) == 0 {
		c.labelRate(m, h)
	}
	for _, t := range m.Tasks {
		classes := slices.DeleteFunc(h.task(t.Task), func(t report.TaskStats) bool { return t.Classes == nil })
		switch c.task = t.Task; {
		case t.Labels == 0:
		case t.Numbers != nil && len(h.numbers(t.Task)) > 0:
			c.numbers(m.Name, t.Numbers, h.numbers(t.Task))
		case t.Classes != nil && len(classes) > 0:
			c.classes(m.Name, t, classes)
		case (t.Numbers != nil || t.Classes != nil) && len(h.task(t.Task)) == 0:
			if t.Labels >= leastLabels && constant(t) {
				c.fail(report.GateFailure{Check: job.CheckLabelRate, File: m.Name}, "all of its %s labels are equal", whole(float64(t.Labels)))
			}
		case !slices.Contains(c.otherClasses, t.Task): // older records have only this rate, for every type of task
			c.labelRate(only(t.Task, m.FileStats), h.only(t.Task, func(report.TaskStats) *float64 { return nil }))
		}
	}
}

func constant(t report.TaskStats) bool {
	return t.Numbers != nil && t.Numbers.Min == t.Numbers.Max ||
		slices.ContainsFunc(slices.Collect(maps.Values(t.Classes)), func(e report.Estimate) bool { return e.Mean == 1 })
}

// outside fails a file if a figure lies outside the range of the recent files, and is far from each of them.
func (c checks) outside(file, what string, show func(float64) string, now report.Estimate, recent []report.Estimate, far func(i int) bool) bool {
	lo, hi := math.Inf(1), math.Inf(-1)
	for i, was := range recent {
		if lo, hi = min(lo, was.Mean), max(hi, was.Mean); !far(i) {
			return false
		}
	}
	if len(recent) == 0 || lo <= now.Mean && now.Mean <= hi {
		return false
	}
	c.fail(report.GateFailure{Check: job.CheckLabelRate, File: file}, "%s is %s, and was %s on recent days", what, show(now.Mean), span(show(lo), show(hi)))
	return true
}

func (c checks) classes(file string, task report.TaskStats, recent []report.TaskStats) {
	now := task.Classes
	names := func(shares map[string]report.Estimate) []string { return slices.Sorted(maps.Keys(shares)) }
	// The reference begins anew after a file with another list of classes.
	last := names(recent[len(recent)-1].Classes)
	recent = slices.DeleteFunc(recent, func(t report.TaskStats) bool { return !slices.Equal(names(t.Classes), last) })
	removed := slices.ContainsFunc(last, func(class string) bool { _, kept := now[class]; return !kept })
	var known []string
	var added float64
	for _, class := range names(now) {
		if slices.ContainsFunc(recent, func(t report.TaskStats) bool { return t.Classes[class].Mean > 0 }) {
			known = append(known, class)
		} else {
			added += now[class].Mean
		}
	}
	if added > 0 {
		c.note("%s of the labels of task %s in %s are classes that recent days did not have, so only the others are compared", show.Percent(added), c.task, file)
	}
	for _, class := range known {
		is, was := now[class], each(recent, func(t report.TaskStats) report.Estimate { return t.Classes[class] })
		c.outside(file, fmt.Sprintf("the share of class %q", class), show.Percent, is, was, func(i int) bool {
			// A new class may take its records from any one of the others, and a removed one may leave them to any.
			explained := removed
			if is.Mean < was[i].Mean {
				explained = min(is.Mean*lostRatio, (is.Mean+added)*c.LabelRateRatio) > was[i].Mean && added > 0
			}
			is := is
			is.Size = sizeBeside(is.Mean, is.Size, task.Labels, was[i].Size/float64(recent[i].Labels))
			return !explained && c.sharesFar(is, was[i], len(now))
		})
	}
}

// numbers reports the first way in which the labels of a regression are unusual.
func (c checks) numbers(file string, now *report.NumberStats, recent []*report.NumberStats) {
	number := func(x float64) string { return fmt.Sprintf("%.5g", x) }
	means := each(recent, func(n *report.NumberStats) report.Estimate { return n.Estimate })
	if c.outside(file, "the mean label", number, now.Estimate, means, func(i int) bool {
		// For amounts this is the ratio of the means. It also suits labels around 0, and those that vary little.
		unit := min(now.MeanAbsolute, recent[i].MeanAbsolute, recent[i].Deviation)
		return math.Abs(now.Mean-means[i].Mean) > (c.LabelRateRatio-1)*unit && meansDiffer(now.Estimate, means[i])
	}) {
		return
	}
	// Under heavy tails the mean is too noisy to reveal another unit, and the mean logarithm is not.
	logs := each(recent, func(n *report.NumberStats) report.Estimate { return n.Logarithm })
	logs = slices.DeleteFunc(logs, func(e report.Estimate) bool { return min(e.Size, now.Logarithm.Size) < leastNumbers })
	if c.outside(file, "the typical size of the labels other than 0", func(x float64) string { return number(kernel.Exp64(x)) }, now.Logarithm, logs, func(i int) bool {
		return math.Abs(now.Logarithm.Mean-logs[i].Mean) > kernel.Ln(c.LabelRateRatio) && meansDiffer(now.Logarithm, logs[i])
	}) {
		return
	}
	share := func(what string, of func(*report.NumberStats) report.Estimate) bool {
		was := each(recent, of)
		return c.outside(file, "the share of labels "+what, show.Percent, of(now), was, func(i int) bool { return c.sharesFar(of(now), was[i], 1) })
	}
	if share("that are 0", func(n *report.NumberStats) report.Estimate { return n.Zeros }) ||
		share("below 0", func(n *report.NumberStats) report.Estimate { return n.Negatives }) {
		return
	}
	var none report.Estimate
	for _, n := range recent {
		none.Size += n.Size
	}
	if least, most := rangeOf(recent); sharesDiffer(now.Outliers, none, 1) {
		c.fail(report.GateFailure{Check: job.CheckLabelRate, File: file}, "%s of its labels are far outside the range of recent days, %s to %s",
			show.Percent(now.Outliers.Mean), number(least), number(most))
	}
}

func rangeOf(files []*report.NumberStats) (least, most float64) {
	least, most = math.Inf(1), math.Inf(-1)
	for _, n := range files {
		least, most = min(least, n.Min), max(most, n.Max)
	}
	return least, most
}

func each[T any](all []T, of func(T) report.Estimate) (estimates []report.Estimate) {
	for _, x := range all {
		estimates = append(estimates, of(x))
	}
	return estimates
}

// sharesFar reports whether one of so many shares, or its complement, has changed beyond the threshold and beyond chance.
func (c checks) sharesFar(a, b report.Estimate, shares int) bool {
	lo, hi, ratio := min(a.Mean, b.Mean), max(a.Mean, b.Mean), c.LabelRateRatio
	if hi-lo < leastShareChange && hi < 0.5 {
		ratio = max(ratio, lostRatio)
	}
	return (hi > lo*ratio || 1-lo > (1-hi)*ratio) && sharesDiffer(a, b, shares)
}

// quality checks how well the model ranks the labels of a file.
func (c checks) quality(m *measured, h history) {
	recent := len(h.files)
	h = c.withInputsOf(m, h)
	excusable := c.onlyDamage || len(h.files) < recent
	m.unprepared = recent > 0 && len(h.files) == 0
	if len(m.Tasks) == 0 {
		h.explained = excusable && m.inputs[""].Dependent
		c.auc(m, h, "AUC")
	}
	for _, t := range m.Tasks {
		c.task = t.Task
		h.explained = excusable && m.inputs[t.Task].Dependent
		one, compared := only(t.Task, m.FileStats), false
		for _, metric := range slices.Sorted(maps.Keys(t.Metrics)) {
			files := 0.0
			own := h.only(t.Task, func(was report.TaskStats) *float64 {
				if v, has := was.Metrics[metric]; has {
					files++
					return &v
				}
				return nil
			})
			// The reference is noisy too, and among many classes some are unlucky.
			one.AUC, one.aucError = new(t.Metrics[metric]), m.errors[t.Task][metric]*math.Sqrt(1+1/max(files, 1))*sigmasFor(len(t.Metrics))/sigmas
			own.modelAUC, compared = h.heldOut[t.Task][metric], compared || files > 0
			c.auc(one, own, metricName(metric))
		}
		if t.AUC != nil && !compared {
			c.taskAUC(only(t.Task, m.FileStats), t, h)
		}
	}
}

// taskAUC checks the AUC that training reports for a task. For numbers and classes it stands in where the file or the
// reference has no other metric: in progressive validation, and in older records.
func (c checks) taskAUC(m *measured, t report.TaskStats, h history) {
	own := h.only(t.Task, func(was report.TaskStats) *float64 {
		if len(was.Classes) != len(t.Classes) { // older records have none, and another definition of their AUC
			return nil
		}
		return was.AUC
	})
	if m.setAUC(*t.AUC, t.Scored); t.Classes != nil { // a mean over the classes, in which the rare ones make the noise
		var variance, classes float64
		for _, class := range slices.Sorted(maps.Keys(t.Classes)) {
			if share := t.Classes[class]; share.Mean > 0 {
				variance, classes = variance+1/(4*share.Mean*share.Size), classes+1
			}
		}
		m.AUC, m.aucError = t.AUC, math.Sqrt(variance*float64(t.Labels)/float64(t.Scored))/classes
	}
	own.modelAUC = h.heldOut[t.Task][metricAUC]
	c.auc(m, own, "AUC")
}
