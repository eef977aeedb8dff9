package gate

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/internal/change"
	"github.com/fathom-train/fathom/worker/report"
)

// Most checks compare with the whole range of the recent files. What has been accepted once, such as a weekend or a click rate that
// has halved, is therefore accepted again, and so are the ordinary days after a holiday.

// periodCheck compares a period with the recent ones.
type periodCheck struct {
	name string
	// labels says that it needs complete labels. damage says that no real change explains a failure, if a rate has changed by lostRatio.
	labels, damage bool
	run            func(checks, *measured, history)
}

var periodChecks = []periodCheck{
	{name: job.CheckRecords, run: checks.records},
	{name: job.CheckLabelRate, labels: true, damage: true, run: checks.labels},
	{name: job.CheckDuplicates, damage: true, run: checks.duplicates},
	{name: job.CheckMissing, run: byField(checks.missing, func(m *measured) map[string]float64 { return m.Missing })},
	{name: job.CheckUnknown, run: byField(checks.unknown, func(m *measured) map[string]float64 { return m.Unknown })},
	{name: job.CheckUnknown, run: byField(checks.jump, func(m *measured) map[string]string { return m.misfits })},
	{name: job.CheckCardinality, run: byField(checks.cardinality, func(m *measured) map[string]float64 { return m.Cardinality })},
	{name: job.CheckFileAUC, labels: true, damage: true, run: checks.quality},
	{name: job.CheckLeak, labels: true, damage: true, run: checks.leaks},
}

func byField[V any](check func(checks, *measured, history, string), of func(*measured) map[string]V) func(checks, *measured, history) {
	return func(c checks, m *measured, h history) {
		for _, field := range slices.Sorted(maps.Keys(of(m))) {
			check(c, m, h, field)
		}
	}
}

// selection picks some of the checks.
type selection func(periodCheck) bool

// ofNewPeriods selects all checks, or those that need no labels if these are not complete yet.
func ofNewPeriods(delayed bool) selection {
	return func(k periodCheck) bool { return !k.labels || !delayed }
}

// history is what a new file is compared with.
type history struct {
	files []report.FileStats
	// modelAUC is what the current model reached on the records of its own job; 0: unknown.
	modelAUC float64
	// heldOut is the same for the metrics of each task.
	heldOut byTask
	// explained says that the labels of the new file still depend on its features, so that only a model worse than guessing counts.
	explained bool
}

func (h *history) add(f report.FileStats) {
	h.files = append(h.files, f)
	h.files = h.files[max(0, len(h.files)-window):]
}

// meanLabel is that of the first task in the periods from a time on, or 0 without any.
func (h history) meanLabel(from int64) float64 {
	var all sums
	for _, f := range h.files {
		mean := f.LabelRate
		if len(f.Tasks) > 0 && f.Tasks[0].Numbers != nil {
			mean = f.Tasks[0].Numbers.Mean
		}
		if f.Oldest >= from {
			all.add(weight(f), mean)
		}
	}
	return all.mean().Mean
}

// extremes returns the recent files with the lowest and the highest value, among those that have one.
func (h history) extremes(value func(report.FileStats) (float64, bool)) (lowest, highest report.FileStats, ok bool) {
	var lo, hi float64
	for _, f := range h.files {
		v, has := value(f)
		if !has || f.Records == 0 {
			continue
		}
		if !ok || v < lo {
			lo, lowest = v, f
		}
		if !ok || v > hi {
			hi, highest = v, f
		}
		ok = true
	}
	return lowest, highest, ok
}

// checks applies thresholds, and collects what fails.
type checks struct {
	job.Gate
	verdict *report.Verdict
	// task is the one that is being checked, if any.
	task string
	// retrieval says that only positives are read.
	retrieval bool
	// onlyDamage leaves out what a real change can explain.
	onlyDamage bool
	// live says that servers have written all files. An unusual day is no broken export, so only the lists can fail.
	live bool
	// otherClasses are the tasks whose list of classes is not the current model's.
	otherClasses []string
	// columns are those of an event log, or nil, and itemColumns those of its catalog.
	columns     *job.Events
	itemColumns []string
}

func (c checks) fail(f report.GateFailure, format string, args ...any) {
	if !c.Skips(f.Check) {
		if f.Task, f.Reason = c.task, fmt.Sprintf(format, args...); c.task != "" {
			f.Reason = "for task " + c.task + ", " + f.Reason
		}
		if c.live && f.Check != job.CheckLists && f.Check != Unreadable {
			c.note("the live events are unusual, and count all the same: %s", f.Reason)
			return
		}
		c.verdict.Failures = append(c.verdict.Failures, f)
	}
}

func (c checks) note(format string, args ...any) {
	if n := fmt.Sprintf(format, args...); !slices.Contains(c.verdict.Notes, n) {
		c.verdict.Notes = append(c.verdict.Notes, n)
	}
}

// failures returns those of a period in some checks. The verdict gets only their notes.
func (c checks) failures(m *measured, h history, selected selection) []report.GateFailure {
	before := c.verdict.Failures
	c.verdict.Failures = nil
	defer func() { c.verdict.Failures = before }()
	for _, k := range periodChecks {
		if selected(k) && (m.Records > 0 || k.name == job.CheckRecords) {
			k.run(c, m, h)
		}
	}
	return c.verdict.Failures
}

// damage returns those of the failures that no real change explains: labels that have vanished, are scrambled or leak, and duplicates.
func (c checks) damage(m *measured, h history, selected selection) []report.GateFailure {
	c.LabelRateRatio = max(c.LabelRateRatio, lostRatio)
	c.onlyDamage = true
	return c.failures(m, h, func(k periodCheck) bool { return k.damage && selected(k) })
}

// size, rateSize and weight stand in for what older records lack.
func size(f report.FileStats) float64     { return cmp.Or(f.Size, float64(f.Records)) }
func rateSize(f report.FileStats) float64 { return cmp.Or(f.LabelRateSize, float64(f.Records)) }
func weight(f report.FileStats) float64   { return cmp.Or(f.Weight, float64(f.Records)) }

// sameRecords reports whether two files have the same records and, but for their scale, the same weights. Files of merged
// rows may differ in nothing else.
func sameRecords(a, b report.FileStats) bool {
	return a.Digest == b.Digest && (a.Size == 0 || b.Size == 0 || math.Abs(a.Size/b.Size-1)+math.Abs(a.LabelRate-b.LabelRate) < 1e-6)
}

func (c checks) labelRate(m *measured, h history) {
	failure := report.GateFailure{Check: job.CheckLabelRate, File: m.Name}
	least, most, ok := h.extremes(func(f report.FileStats) (float64, bool) { return f.LabelRate, true })
	if !ok {
		if m.Records >= leastLabels && (m.LabelRate == 0 || m.LabelRate == 1) && !c.retrieval {
			c.fail(failure, "all of its %s records have the label %.0f", show.Grouped(m.Records), m.LabelRate)
		}
		return
	}
	nearest := least
	if m.LabelRate > most.LabelRate {
		nearest = most
	} else if m.LabelRate >= least.LabelRate {
		return
	}
	lo, hi := min(m.LabelRate, nearest.LabelRate), max(m.LabelRate, nearest.LabelRate)
	beside := func(f, other report.FileStats) float64 {
		return sizeBeside(f.LabelRate, rateSize(f), f.Records, rateSize(other)/float64(other.Records))
	}
	if (hi > lo*c.LabelRateRatio || 1-lo > (1-hi)*c.LabelRateRatio) && change.Differ(m.LabelRate, beside(m.FileStats, nearest), nearest.LabelRate, beside(nearest, m.FileStats)) {
		c.fail(failure, "its label rate is %s, and that of recent days was %s", show.Percent(m.LabelRate), span(show.Percent(least.LabelRate), show.Percent(most.LabelRate)))
	}
}

func (c checks) duplicates(m *measured, h history) {
	if c.columns != nil { // equal events count once, and equal records are of different users
		return
	}
	failure := report.GateFailure{Check: job.CheckDuplicates, File: m.Name}
	for _, f := range h.files {
		if sameRecords(f, m.FileStats) {
			c.fail(failure, "it has the same records as %s", f.Name)
			return
		}
	}
	_, most, ok := h.extremes(func(f report.FileStats) (float64, bool) { return f.Duplicates, true })
	if ok && m.Duplicates > most.Duplicates+c.DuplicatesRise && change.Differ(m.Duplicates, float64(m.Records), most.Duplicates, float64(most.Records)) {
		c.fail(failure, "%s of its records are duplicates, and at most %s were on recent days", show.Percent(m.Duplicates), show.Percent(most.Duplicates))
	}
}

func (c checks) missing(m *measured, h history, field string) {
	_, most, ok := h.extremes(func(f report.FileStats) (v float64, ok bool) { v, ok = f.Missing[field]; return })
	now, was := m.Missing[field], most.Missing[field]
	if !ok || !change.Dropped(1-now, 1-was, c.PresentDrop) || !change.Differ(now, size(m.FileStats), was, size(most)) {
		return
	}
	failure := report.GateFailure{Check: job.CheckMissing, File: m.Name, Field: field}
	switch {
	case c.columns == nil || field != job.HistoryItems && field != job.HistoryActions:
		c.fail(failure, "%s is missing in %s of its %s, and was in at most %s on recent days", c.called(field), show.Percent(now), c.unit(), show.Percent(was))
	case field == job.HistoryItems:
		failure.Field = c.columns.User
		c.fail(failure, "%s of its events are the first of users whom the model does not know, and at most %s were on recent days: check how column %s spells the ids",
			show.Percent(now), show.Percent(was), c.columns.User)
	}
}

func (c checks) unknown(m *measured, h history, field string) {
	_, most, ok := h.extremes(func(f report.FileStats) (float64, bool) {
		share, ok := f.Unknown[field]
		return share, ok && (!f.First || len(h.files) == 1) // the first file has only an estimate
	})
	now, was := m.Unknown[field], most.Unknown[field]
	// A value is known or not in all of its records, so the sample is as large as the number of values.
	if ok && change.Dropped(1-now, 1-was, c.KnownDrop) && now-was > sigmas*math.Sqrt(was*(1-was)/m.independent[field]) {
		c.fail(report.GateFailure{Check: job.CheckUnknown, File: m.Name, Field: field},
			"%s of its values of %s are unknown to the model, and at most %s were on recent days", show.Percent(now), c.called(field), show.Percent(was))
	}
}

// cardinality finds a column that has become constant, or that was swapped with one whose ids look alike.
func (c checks) cardinality(m *measured, h history, field string) {
	least, most, ok := h.extremes(func(f report.FileStats) (v float64, ok bool) { v, ok = f.Cardinality[field]; return })
	now, lo, hi := m.Cardinality[field], least.Cardinality[field], most.Cardinality[field]
	// A number that was constant, or that older records counted as its last edge, may begin to vary.
	rises := cmp.Or(m.leastCardinality[field], now) > hi*c.CardinalityRatio && (hi >= 2 || !m.fitted[field])
	// An hour has fewer users than a day, and one of them may be very active. So a follower minds only a column that is constant.
	falls := now*c.CardinalityRatio < lo && (now < 2 || !c.Accepts())
	// A day may well have fewer values than a long history.
	if ok && (rises || falls && !(least.First && len(h.files) == 1)) {
		c.fail(report.GateFailure{Check: job.CheckCardinality, File: m.Name, Field: field}, "the effective number of values of %s is %s, and was %s on recent days",
			c.called(field), whole(now), span(whole(lo), whole(hi)))
	}
}

func (c checks) auc(m *measured, h history, metric string) {
	if m.AUC == nil {
		return
	}
	auc, failure := *m.AUC, report.GateFailure{Check: job.CheckFileAUC, File: m.Name}
	chance := float64(sigmas * m.aucError)
	switch usual, ok := h.usualAUC(); {
	case ok && !(h.explained && c.onlyDamage) && auc < usual-max(chance, leastAUCDrop, c.FileAUCDrop*(usual-0.5)):
		c.fail(failure, "the model's %s on it is %.4f, and was %.4f on recent days", metric, auc, usual)
	case (!ok || c.onlyDamage) && auc < 0.5-max(chance, leastAUCDrop):
		c.fail(failure, "the model's %s on it is %.4f, which is worse than guessing", metric, auc)
	case !ok && !h.explained && auc < min(guessing, 0.5+chance) && auc < h.modelAUC-max(chance, leastAUCDrop, c.FileAUCDrop*(h.modelAUC-0.5)):
		// A model's AUC on the records of its own job is higher than on later ones, so only a collapse counts.
		c.fail(failure, "the model's %s on it is %.4f, which is no better than guessing, and was %.4f on its own data", metric, auc, h.modelAUC)
	}
}

// usualAUC is the median of the recent files, or the AUC of an accepted exception if that is lower. The lowest of all
// would be too lenient: a model that starts from scratch is guessing on its first files.
func (h history) usualAUC() (usual float64, ok bool) {
	var all []float64
	usual = 1
	for _, f := range h.files {
		if f.AUC != nil {
			all = append(all, *f.AUC)
			if f.Failed {
				usual = min(usual, *f.AUC)
			}
		}
	}
	if len(all) == 0 {
		return 0, false
	}
	slices.Sort(all)
	return min(usual, all[(len(all)-1)/2]), true
}

func whole(v float64) string { return show.Grouped(int64(math.Round(v))) }

func span(lo, hi string) string {
	if lo == hi {
		return lo
	}
	return lo + " to " + hi
}
