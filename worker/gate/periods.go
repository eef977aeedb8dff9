package gate

import (
	"context"
	"errors"
	"path"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/report"
)

// period is the files that are checked together: see timespan.Periods.
type period struct {
	files []string
	bytes int64
	span  timespan.Span
	// name is that of the only file, of a folder that has only these, or of the first file.
	name string
}

func (p period) stats() report.FileStats {
	stats := report.FileStats{Name: p.name, Oldest: p.span.Oldest, Time: p.span.Newest}
	if len(p.files) > 1 {
		stats.Files = len(p.files)
	}
	return stats
}

// periodsIn groups the training files of some data.
func (e *examination) periodsIn(ctx context.Context, d job.Data) ([]period, error) {
	files, err := discovery.Arrivals(ctx, d)
	if err != nil {
		return nil, err
	}
	return e.periodsOf(ctx, files)
}

// periodsOf groups some files of the job.
func (e *examination) periodsOf(ctx context.Context, files []discovery.Arrived) (all []period, err error) {
	spans := map[string]timespan.Span{}
	inFolder := map[string]int{}
	for _, f := range files {
		inFolder[folderOf(f.Name)]++
		if e.log.job != nil { // these are its prepared records
			continue
		}
		span, err := e.inventory.SpanOf(ctx, e.Job, f)
		if err != nil {
			return nil, err
		}
		if window := e.Job.Spec.Data.LabelDelay; window != nil && !window.Waits() && span.Newest >= window.Window.From {
			span.Oldest = max(span.Oldest, window.Window.From)
		}
		spans[f.Name] = span
	}
	for _, group := range timespan.Periods(files, func(f discovery.Arrived) (string, timespan.Span) { return f.Name, spans[f.Name] }) {
		p := period{name: Name(group[0].Name)}
		for _, f := range group {
			p.files = append(p.files, f.Name)
			p.bytes += f.Size
			p.span = p.span.With(spans[f.Name])
		}
		folder := folderOf(group[0].Name)
		own := timespan.FolderSpan(p.name).Dated() || timespan.InPartition(p.name)
		if own && len(group) > 1 && inFolder[folder] == len(group) && folderOf(group[len(group)-1].Name) == folder {
			p.name = folder
		}
		all = append(all, p)
	}
	return all, nil
}

// folderOf keeps the two slashes of a URL.
func folderOf(file string) string {
	name := Name(file)
	return name[:max(0, len(name)-len(path.Base(name))-1)]
}

// Finding is what a follower has to know about a period.
type Finding struct {
	// Name is the one that failures have. Files are those of the job. Only the first is listed if the period has passed.
	Name  string   `json:"name"`
	Files []string `json:"files"`
	// Records and Digest tell whether other files have the same records. They are empty for the check of matured labels.
	Records int64  `json:"records,omitempty"`
	Digest  string `json:"digest,omitempty"`
	// Plausible says that it is unusual, but not damaged. Short says that it may pass once the rest of its period has come.
	Short     bool `json:"short,omitempty"`
	Plausible bool `json:"plausible,omitempty"`
	// Accepted is why it would have failed, had it not been part of a lasting change.
	Accepted string `json:"accepted,omitempty"`
	// Refit says that it is part of a lasting change, and has numbers outside the model's bins or scale.
	Refit bool `json:"refit,omitempty"`
	// Why and Waits are set by Review: why it fails, and whether its records still wait for late labels.
	Why   string `json:"why,omitempty"`
	Waits bool   `json:"waits,omitempty"`
}

func (e *examination) failUnreadable(p period, err error) {
	e.fail(report.GateFailure{Check: Unreadable, File: p.name}, "it cannot be checked: %v", err)
	e.findings = append(e.findings, Finding{Name: p.name, Files: p.files})
}

// measuredBytes bounds the files of a job from scratch that are read once more, only to be measured.
const measuredBytes = 1 << 30

// firstMeasured returns the number of the first period that is measured as the reference for the next job.
func firstMeasured(periods []period) (begin int) {
	var bytes int64
	for begin = len(periods); begin > max(0, len(periods)-window); begin-- {
		if bytes += periods[begin-1].bytes; bytes > measuredBytes {
			break
		}
	}
	return begin
}

// checkFiles compares each period of the training files with those before it.
func (e *examination) checkFiles(ctx context.Context, measureOnly bool) error {
	files, err := discovery.Arrivals(ctx, e.Job.Spec.Data)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fault.Input(errors.New("its training files are gone"))
	}
	ranges := int64(len(files))
	if len(e.log.files) > 0 {
		files = files[:1] // a random share of the users
	}
	e.learned, e.inventory = slices.Clone(e.history.files), dataset.FindInventory(ctx, e.Job.Spec.Data, control.Build())
	periods, err := e.periodsOf(ctx, files)
	if err != nil {
		return err
	}
	inOrder, begin := len(e.Result.Parts) == len(files), 0
	if measureOnly {
		begin = firstMeasured(periods)
	}
	var all []*measured
	w := &walk{examination: e, selected: ofNewPeriods(e.Job.Spec.Data.LabelDelay.Waits()), reference: &e.history}
	if delay := e.Job.Spec.Data.LabelDelay; delay.Waits() {
		w.prompt = delay.Window.Prompt
	}
	repeated := 0
	for i := begin; i < len(periods); i++ {
		p := periods[i]
		// In time order, a later period has been scored by a model that knew the files before it, as if they had come
		// one by one. That score means nothing once the model has learned from a bad file.
		part := slices.IndexFunc(files, func(f discovery.Arrived) bool { return f.Name == p.files[0] })
		sound := measureOnly || len(e.verdict.Failures) == 0 && !slices.ContainsFunc(all, func(m *measured) bool { return m.failures != nil })
		progressive := inOrder && part > 0 && len(p.files) == 1 && (sound || !e.Accepts()) && (e.current == nil || !hasOtherTables(e.current, e.Job.Spec.Data))
		m, err := e.measure(ctx, e.Job.Spec.Data, p, !progressive)
		if isInput(err) {
			e.failUnreadable(p, err)
			continue
		} else if err != nil {
			return err
		}
		if len(e.log.files) > 0 {
			m.Name, m.Records = e.log.name(), m.Records*ranges
		}
		// A job may train on the last days again. Those have been checked, but an update needs something new.
		if slices.ContainsFunc(e.learned, func(f report.FileStats) bool { return f.Name == m.Name && sameRecords(f, m.FileStats) }) {
			if repeated++; repeated == len(periods) && !e.prolongs() {
				e.fail(report.GateFailure{Check: job.CheckDuplicates, File: m.Name}, "the model was trained on it before, and the job has no new file")
				e.findings = append(e.findings, Finding{Name: m.Name, Files: p.files})
			}
			continue
		}
		if e.current == nil && i == begin {
			e.taskFit = m.taskMetrics()
		}
		m.First = e.current == nil && i == 0 || e.log.irregular()
		switch {
		case progressive && e.Result.Parts[part].Quality != nil && sound:
			m.setQuality(*e.Result.Parts[part].Quality, int64(e.Result.Parts[part].Records))
		case e.current == nil && i == begin && m.AUC != nil: // the model's AUC on its own training records
			e.fit = *m.AUC
			if inOrder {
				m.forgetAUC()
			}
		case e.current == nil && inOrder:
			m.forgetAUC() // it would be compared with scores on new records
		}
		m.trusted = measureOnly
		if err := w.check(ctx, m, p, !progressive); err != nil {
			return err
		}
		all = append(all, m)
	}
	e.days = all
	e.enter(all, true)
	for _, m := range all {
		if e.current == nil && !inOrder {
			m.forgetAUC() // on training records it is too high a reference for later jobs
		}
		e.verdict.Files = append(e.verdict.Files, m.FileStats)
	}
	if e.matured, err = e.checkMatured(ctx, e.matured, measureOnly); err != nil {
		return err
	}
	if err := e.checkValidation(ctx, measureOnly); err != nil {
		return err
	}
	if e.current == nil {
		if e.history.modelAUC = e.fit; begin == 0 { // without an inventory, a holdout takes a scan of all files
			return e.measureHeldOut(ctx)
		}
	}
	return nil
}

// prolongs reports whether the job continues a training from scratch, for which more epochs on the same files are a usual wish.
func (e *examination) prolongs() bool {
	return !e.Followed && e.current != nil && e.current.Job.Spec.From == nil
}

// check is step for a period of the training files.
func (w *walk) check(ctx context.Context, m *measured, p period, score bool) (err error) {
	m.short = sync.OnceValue(func() bool {
		span := p.span
		if span.Seconds() >= shortDay && timespan.FolderSpan(p.files[0]).Dated() {
			span, err = w.inventory.RecordSpan(ctx, w.Job, p.files)
		}
		return span.Dated() && span.Seconds() < shortDay
	})
	if !m.trusted && w.Job.Spec.Data.Weight != "" {
		trusted, failed := w.passesUnweighted(ctx, m, p, score)
		if failed != nil {
			return failed
		}
		m.trusted = trusted
	}
	for _, passed := range w.step(m) {
		w.history.add(passed.FileStats)
		w.recent.add(passed.values)
		passed.values = nil
	}
	m.partial = m.plausible && m.short()
	return err
}

// passesUnweighted is for a reference with records of earlier releases, which were measured without sample weights. A period passes
// if it resembles them without its weights, and the newer ones with them.
func (w *walk) passesUnweighted(ctx context.Context, m *measured, p period, score bool) (bool, error) {
	old, newer, d := w.history, w.history, w.Job.Spec.Data
	old.files = slices.DeleteFunc(slices.Clone(old.files), func(f report.FileStats) bool { return f.Weight > 0 || f.Records == 0 })
	newer.files = slices.DeleteFunc(slices.Clone(newer.files), func(f report.FileStats) bool { return f.Weight == 0 })
	if len(old.files) == 0 {
		return false, nil
	}
	d.Weight = ""
	plain, err := w.measure(ctx, d, p, score)
	return err == nil && len(w.failures(plain, old, w.selected))+len(w.failures(m, newer, w.selected)) == 0, err
}
