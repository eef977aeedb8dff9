package follow

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
)

// A follower prints one line for each day. Its figures come from the history, and its outcome from the links, because the
// history learns of that a moment later.

// publishedDays returns the days that the models behind the number after, up to newest, have learned or whose labels have matured for them.
func publishedDays(f *proto.Follower, history []report.Day, after, newest uint64) (days []report.Day) {
	links := map[uint64]*proto.FollowLink{}
	for _, l := range f.GetLinks() {
		if l.GetState() == "trained" && after < l.GetNumber() && l.GetNumber() <= newest {
			links[l.GetNumber()] = l
		}
	}
	for _, d := range history {
		if l := links[d.Link]; l != nil {
			d.Outcome = report.DayPublished
			d.Model = l.GetModel()
			d.Note = l.GetNote()
		}
		if links[d.Link] != nil || links[d.ScoredIn] != nil {
			days = append(days, d)
		}
	}
	return days
}

// asideDays returns the days that a file stands for, with the outcome of an event that sets it aside.
func asideDays(history []report.Day, e Event) (days []report.Day) {
	if e.Job == "" { // a changed file is checked without a job, and the history has the figures of its old version
		return nil
	}
	for _, d := range history {
		if d.File != gate.Name(e.File) || d.Records == 0 {
			continue
		}
		switch {
		case e.Standing == unusual:
			d.Outcome = report.DayUnusual
		case e.Standing == unfinished:
			d.Outcome = report.DayWaiting
		case e.HeldBack:
			d.Outcome = report.DayHeldBack
		default:
			d.Outcome = report.DaySetAside
		}
		d.Model = ""
		d.Why = e.Why
		days = append(days, d)
	}
	return days
}

// linesMax is how many days of one model are printed.
const linesMax = 7

// dailyLines has a line for each day of an event.
func (e Event) dailyLines() (lines []string) {
	earlier := max(0, len(e.Days)-linesMax)
	if earlier > 0 {
		lines = append(lines, fmt.Sprintf("%s: these are the last %d of %s days; fathom follow shows all", e.Job, linesMax, show.Grouped(len(e.Days))))
	}
	for _, d := range e.Days[earlier:] {
		var said []string
		if figures := d.Figures(); figures != "" {
			said = append(said, figures)
		}
		switch {
		case d.ScoredIn > d.Link:
			said = append(said, "its labels have matured")
		case d.Outcome == report.DayPublished:
			said = append(said, "published as model "+d.Model)
		default:
			said = append(said, "not published")
		}
		lines = append(lines, fmt.Sprintf("%s: %s: %s", e.Job, text.Line(d.Label()), strings.Join(said, "; ")))
	}
	return lines
}
