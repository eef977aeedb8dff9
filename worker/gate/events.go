package gate

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
	"github.com/fathom-train/fathom/worker/internal/change"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// The files of an event log are checked together: by their times, and by the records of their newest choices.

// eventLog is that of a candidate.
type eventLog struct {
	files  []discovery.Arrived
	folder *events.Folder
	job    *job.Job
}

// openLog makes the records of the newest choices the job's data.
func (e *examination) openLog(ctx context.Context) (err error) {
	j := *e.Job
	e.log.job, e.columns = e.Job, j.Spec.Data.Events
	if e.log.files, err = discovery.Arrivals(ctx, j.Spec.Data); err != nil {
		return err
	}
	if e.log.folder, err = events.OpenFolder(ctx, events.Location(&j, "")); err != nil {
		return err
	}
	d := j.Spec.Data.Records(e.log.folder.Location)
	d.Train, d.Valid, d.Test = events.Last(append(d.Train, d.Test...), 1), nil, nil
	j.Spec.Data, e.Job = d, &j
	e.itemColumns = d.TowerColumns(true)
	e.live = !slices.ContainsFunc(e.log.files, func(f discovery.Arrived) bool { return !eventlog.IsServed(f.Name) })
	if e.log.irregular() {
		e.Skip = append(slices.Clip(e.Skip), job.CheckRecords)
	}
	return nil
}

// irregular reports whether the number of events says nothing: it follows from how many files have come, or from a server's traffic.
func (l eventLog) irregular() bool {
	return len(l.files) > 1 || len(l.files) == 1 && eventlog.IsServed(l.files[0].Name)
}

// few reports whether an update is too small for statistics.
func (l eventLog) few() bool {
	return l.job != nil && l.job.Spec.From != nil && l.folder.Update != nil && l.folder.Update.Choices < leastRecords
}

// name is how verdicts call the files. A follower tries halves of several.
func (l eventLog) name() string {
	name := Name(l.files[0].Name)
	if len(l.files) > 1 {
		name += " and " + show.Grouped(len(l.files)-1) + " more"
	}
	return name
}

// checkTimes compares the times of an update with those of the earlier model.
func (e *examination) checkTimes(ctx context.Context) error {
	about, err := e.log.folder.About(ctx)
	u, span := e.log.folder.Update, about.Span
	if err != nil || u == nil || span == nil || !span.Timed() || len(e.log.files) == 0 {
		return err
	}
	failure := report.GateFailure{Check: job.CheckTimes, File: e.log.name(), Field: e.columns.Time}
	if float64(u.Outside) > outsideShare*float64(u.Events) && (u.Outside >= leastRecords/10 || u.Outside == u.Events) {
		e.fail(failure, "column %s has a time far outside the log's span in %s of its %s events, such as %s",
			e.columns.Time, show.Grouped(u.Outside), show.Grouped(u.Events), span.Show(u.Example))
	}
	before := events.Span{From: span.From, To: u.Pause.From}
	if pause := u.Pause.To - u.Pause.From; float64(pause) > pauseShare*float64(before.Duration()) && (pause > pauseLeast || !before.Clock()) {
		e.fail(failure, "column %s jumps from %s to %s, so its clock or its unit may be wrong, or files are missing",
			e.columns.Time, before.Show(u.Pause.From), span.Show(u.Pause.To))
	}
	return nil
}

// checkLists compares the finished model with its report. It has now trained on the reported choices, so it should find at least as many.
func (e *examination) checkLists(ctx context.Context) error {
	if e.Result.Recommender == nil || e.Result.Recommender.Last.Events == 0 || e.trained == nil || e.Skips(job.CheckLists) {
		return nil
	}
	trial, err := blend.NewTrial(ctx, e.trained.Job, e.log.folder.Location)
	if err != nil {
		return err
	}
	towers, err := probe.Towers(ctx, e.trained.Job, e.trained.Rows, e.trained.Dense)
	if err != nil {
		return err
	}
	found, err := trial.Check(ctx, towers)
	if err == nil {
		e.lists(found, e.Result.Recommender.Last)
	}
	return err
}

func (c checks) lists(found, reported report.LastStep) {
	compare := func(whose string, is, was float64) {
		if is < (1-listsDrop)*was && change.Differ(is, float64(found.Events), was, float64(reported.Events)) {
			c.fail(report.GateFailure{Check: job.CheckLists}, "the finished model's lists for %s find %s of the newest events, and those of the report found %s",
				whose, show.Percent(is), show.Percent(was))
		}
	}
	compare("known users", found.Recall, reported.Recall)
	compare("guests", found.GuestRecall, reported.GuestRecall)
}

// unit is what the files consist of.
func (c checks) unit() string {
	if c.columns != nil {
		return "events"
	}
	return "records"
}

// called names a field as the files do.
func (c checks) called(field string) string {
	switch {
	case c.columns == nil:
		return "field " + field
	case field == job.HistoryActions:
		return "column " + c.columns.Action
	case field == job.HistoryItems || field == c.itemColumns[0]:
		return "column " + c.columns.Item
	}
	return "the catalog's column " + field
}
