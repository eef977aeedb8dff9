package history

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
)

// catchUp enters the links that have ended without a day: those whose job has failed or that had none, and those of a store
// that had no history. The models that are still kept have the gate's measurements.
func (f *file) catchUp(ctx context.Context, order follower.HistoryOrder, newest uint64) error {
	if n := len(order.Links); n > 0 { // a chain that begins anew may use the numbers of links without a model again
		f.Entered = min(f.Entered, order.Links[n-1].Number)
	}
	for _, l := range order.Links {
		if l.Number <= f.Entered {
			continue
		}
		if l.State == chain.Training {
			return nil
		}
		f.Entered = l.Number
		if len(l.Files) == 0 || l.State == chain.Again || skipped(l) || f.has(l) {
			continue
		}
		j := &follower.Judged{Link: l, Checkpoint: l.Checkpoint}
		if l.Checkpoint != "" && l.Number <= newest { // the checkpoints may lie where a reader of the store cannot reach them
			j.Checkpoint = checkpoint.Join(artifact.LineAt(order.Models).Store, l.Name())
		}
		if err := f.enter(ctx, j); err != nil {
			return err
		}
	}
	return nil
}

// has reports whether some day is of a link's files.
func (f *file) has(l chain.Link) bool {
	files := namesOf(l.Files)
	return slices.ContainsFunc(f.Days, func(d report.Day) bool { return files[d.File] || d.File == "" && d.Link == l.Number })
}

func namesOf(files []chain.File) map[string]bool {
	names := map[string]bool{}
	for _, file := range files {
		names[gate.Name(file.Name)] = true
	}
	return names
}

// enter adds the days of a job, in place of what was known of them.
func (f *file) enter(ctx context.Context, j *follower.Judged) error {
	verdict, matured, err := gate.Findings(ctx, j.Checkpoint)
	if err != nil {
		return err
	}
	lists, err := report.RecommenderOf(j.Status)
	if err != nil {
		return err
	}
	days := measuredDays(verdict, matured)
	if lists != nil {
		days = []report.Day{eventsDay(j.Link, lists)}
	} else if len(days) == 0 {
		days = unmeasuredDays(j)
	}
	days = days[max(0, len(days)-daysMax):]
	var names []string
	for _, file := range j.Link.Files {
		names = append(names, gate.Name(file.Name))
	}
	for i := range days {
		d := &days[i]
		d.Link = j.Link.Number
		d.OfFullModel = len(j.Status.GetFrontier()) > 0
		if d.Quality != nil {
			d.ScoredIn = d.Link
		}
		if ended := j.Status.GetEndedUnixNano(); ended != 0 {
			d.Trained = time.Unix(0, ended).UTC()
		}
		at := slices.IndexFunc(names, func(name string) bool { return covers(d.Name, name) })
		if at < 0 && len(days) == 1 && len(names) > 0 { // the gate may have one name for all files
			at = 0
		}
		if at >= 0 {
			d.File = names[at]
			d.Late = j.Link.Files[at].Late
		}
	}
	f.replace(days, j)
	f.mature(matured, j.Link.Number)
	return nil
}

// covers reports whether the name of a period is that of a file or of its folder.
func covers(period, file string) bool {
	rest, ok := strings.CutPrefix(file, strings.TrimSuffix(period, "/"))
	return ok && (rest == "" || rest[0] == '/')
}

// measuredDays returns the periods of a verdict, which may be nil. With a label delay, those from the last matured one on wait
// for their labels.
func measuredDays(v *report.Verdict, matured []report.FileStats) (days []report.Day) {
	if v == nil {
		return nil
	}
	complete := len(v.Files)
	var last report.FileStats
	if len(matured) > 0 {
		last = matured[len(matured)-1]
		complete = slices.IndexFunc(v.Files, func(s report.FileStats) bool { return s.Name == last.Name })
	}
	for i, s := range v.Files {
		d := report.Day{Name: s.Name, Records: uint64(s.Records), Time: timeOf(s), Files: uint64(max(1, s.Files))}
		if i < complete || s.Time != 0 && s.Time < last.Time {
			setLabels(&d, s)
		} else {
			d.Pending = true
		}
		days = append(days, d)
	}
	for _, failure := range v.Failures {
		known := slices.ContainsFunc(days, func(d report.Day) bool { return d.Name == failure.File })
		if failure.Check == gate.Unreadable && failure.File != "" && !known {
			days = append(days, report.Day{Name: failure.File, Files: 1})
		}
	}
	return days
}

func timeOf(s report.FileStats) time.Time {
	t := time.Unix(s.Time, 0).UTC()
	if s.Time == 0 || t.Year() < 0 || t.Year() > 9999 { // JSON has no such years
		return time.Time{}
	}
	return t
}

// setLabels gives a day the figures that need its labels.
func setLabels(d *report.Day, s report.FileStats) {
	d.Pending = false
	// All records of a retrieval task are positive.
	binary := len(s.Tasks) == 0 || s.Tasks[0].Classes == nil && s.Tasks[0].Numbers == nil && s.LabelRate < 1
	if s.Records > 0 && binary {
		d.LabelRate = &s.LabelRate
	}
	q := s.Scores
	if q == nil && s.AUC != nil { // of an earlier release
		q = &report.Quality{AUC: report.Measure(*s.AUC)}
	}
	if q == nil {
		return
	}
	d.Quality = q
	d.Split = "train"
	d.Calibration = 0
	// The label rate is that of all records, so with few positives it is far more certain than that of the scored sample.
	prediction, label := q.MeanPrediction, &s.LabelRate
	if len(q.Tasks) > 0 {
		prediction, label = q.Tasks[0].MeanPrediction, q.Tasks[0].MeanLabel
	}
	if prediction != nil && label != nil && *label > 0 {
		d.Calibration = *prediction / *label
	}
}

// unmeasuredDays is for a link without statistics of the gate. Its job may have scores of its own.
func unmeasuredDays(j *follower.Judged) (days []report.Day) {
	parts := report.PartsOf(j.Status)
	if len(parts) > 0 && len(parts) == len(j.Link.Files) {
		for i, p := range parts {
			p.Name = gate.Name(j.Link.Files[i].Name)
			days = append(days, report.Day{Part: p, Files: 1, Split: "train"})
		}
		return days
	}
	d := wholeLink(j.Link)
	for _, score := range j.Status.GetScores() {
		if score.GetPart() > 0 || score.GetFinal() || d.Split == "test" && score.GetSplit() != "test" {
			continue
		}
		d.Split = score.GetSplit()
		d.Quality = new(report.QualityOf(score))
		d.Calibration = report.Calibration(score)
	}
	for _, split := range j.Status.GetSplits() {
		if !split.GetSeen() {
			d.Records += split.GetRows()
		}
	}
	return []report.Day{d}
}

// wholeLink is one day for all files of a link.
func wholeLink(l chain.Link) report.Day {
	d := report.Day{Name: l.Job, Files: uint64(l.Count())}
	if len(l.Files) > 0 {
		d.Name = gate.Name(l.Files[0].Name)
	}
	return d
}

// eventsDay has the recall of a recommender's lists on the newest events. The gate scores only its towers, which say little about that.
func eventsDay(l chain.Link, lists *report.Recommender) report.Day {
	d := wholeLink(l)
	if lists.Events > 0 && len(lists.Methods) > 0 {
		values := map[string]float64{"k": float64(lists.K), eval.Recall: lists.Methods[0].Recall, eval.NDCG: lists.Methods[0].NDCG}
		d.Records = uint64(lists.Events)
		d.Quality = &report.Quality{AUC: report.Undefined, Samples: d.Records, Values: values}
		d.Split = "valid"
	}
	return d
}

// replace puts the days of a job in place of earlier states of them, and appends the others.
func (f *file) replace(days []report.Day, j *follower.Judged) {
	taken := namesOf(j.Link.Files)
	present := namesOf(j.Present)
	placed := make([]bool, len(days))
	all := []report.Day{}
	for _, old := range f.Days {
		again := taken[old.File] || old.Link == j.Link.Number
		gone := len(present) > 0 && !present[old.File]
		at := slices.IndexFunc(days, func(d report.Day) bool { return d.Name == old.Name || covers(d.Name, old.File) })
		// A published day stays beside another part of its date, such as the next hour, even if its files have been deleted.
		if at < 0 {
			at = slices.IndexFunc(days, func(d report.Day) bool {
				return sameDate(d.Time, old.Time) && (d.Time.Equal(old.Time) || old.Pending || old.Outcome != report.DayPublished)
			})
		}
		switch {
		case at >= 0 && (again || gone):
			if !placed[at] {
				all = append(all, inherit(days[at], old))
			}
			placed[at] = true
		case !again || old.Records > 0:
			all = append(all, old)
		}
	}
	for i, d := range days {
		if !placed[i] {
			all = append(all, d)
		}
	}
	f.Days = all
}

func sameDate(a, b time.Time) bool {
	const day = 24 * time.Hour
	return !a.IsZero() && !b.IsZero() && a.Truncate(day).Equal(b.Truncate(day))
}

// inherit keeps the served model's scores if the same records are trained on again from scratch, which scores nothing.
func inherit(d, old report.Day) report.Day {
	if d.Quality == nil && !d.Pending && d.Records == old.Records && reflect.DeepEqual(d.LabelRate, old.LabelRate) {
		d.Quality = old.Quality
		d.Split = old.Split
		d.Calibration = old.Calibration
		d.ScoredIn = old.ScoredIn
	}
	return d
}

// mature gives days the figures of their matured labels. The gate's list also has those that earlier jobs have measured.
func (f *file) mature(all []report.FileStats, link uint64) {
	done := map[int]bool{}
	for _, s := range slices.Backward(all) { // the last measurement of a day counts
		at := f.lastNamed(s.Name)
		if at < 0 { // its files were rewritten with their late labels
			at = slices.IndexFunc(f.Days, func(d report.Day) bool { return sameDate(d.Time, timeOf(s)) && !d.Time.Before(timeOf(s)) })
		}
		if at < 0 || done[at] {
			continue
		}
		done[at] = true
		d := &f.Days[at]
		was := *d
		setLabels(d, s)
		if was.Pending || was.Figures() != d.Figures() {
			d.ScoredIn = link
		}
	}
}

func (f *file) lastNamed(name string) int {
	for i, d := range slices.Backward(f.Days) {
		if d.Name == name {
			return i
		}
	}
	return -1
}

// sort orders the days that have a time. The others keep their places.
func (f *file) sort() {
	dated := slices.DeleteFunc(slices.Clone(f.Days), func(d report.Day) bool { return d.Time.IsZero() })
	slices.SortStableFunc(dated, func(a, b report.Day) int { return a.Time.Compare(b.Time) })
	for i := range f.Days {
		if !f.Days[i].Time.IsZero() {
			f.Days[i] = dated[0]
			dated = dated[1:]
		}
	}
}
