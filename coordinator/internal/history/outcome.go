package history

import (
	"cmp"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/worker/analysis/gate"
)

// leftOut is the Why of a link that chain.LeaveOut makes.
const leftOut = "left out"

// skipped reports whether a link only says where a chain began. That changes nothing about the days of an earlier chain.
func skipped(l chain.Link) bool {
	return l.State == chain.Aside && l.Job == "" && l.Why != leftOut && l.Note == ""
}

// setOutcomes derives what has become of each day. One of which the chain knows nothing any more stays as it was.
func setOutcomes(days []report.Day, links chain.Chain, newest uint64, withdrawn map[uint64]bool) {
	type place struct {
		link *chain.Link
		file chain.File
	}
	byName := map[string]place{}
	byNumber := map[uint64]*chain.Link{}
	for i := range links {
		l := &links[i]
		if skipped(*l) {
			continue
		}
		byNumber[l.Number] = l
		for _, file := range l.Files {
			byName[gate.Name(file.Name)] = place{l, file}
		}
	}
	for i := range days {
		d := &days[i]
		at, named := byName[d.File]
		l := cmp.Or(at.link, byNumber[d.Link])
		if l == nil {
			continue
		}
		// Old links keep no names. Any other link that lacks the file has let it go, to be trained on again.
		letGo := !named && l.State != chain.Trained && len(l.Digests) == 0 && (d.File != "" || len(l.Files) == 0)
		if letGo && (d.Outcome == report.DayHeldBack || d.Outcome == report.DaySetAside) {
			continue // that holds until the next verdict, which never comes if the file was deleted
		}
		d.Link = l.Number
		d.Model = ""
		d.Why = ""
		d.Note = l.Note
		switch {
		case letGo || l.State == chain.Training || at.file.Released && l.State == chain.Aside && at.file.HeldBack != "":
			d.Outcome = report.DayWaiting
		case l.State == chain.Trained && l.Number <= newest:
			d.Outcome = report.DayPublished
			d.Model = l.Name()
		case l.State == chain.Trained && !withdrawn[l.Number]:
			d.Outcome = report.DayWaiting
		case l.State == chain.Again || l.Early:
			d.Outcome = report.DayWaiting
			d.Why = l.Why
		case l.Hash != "":
			d.Outcome = report.DayRolledBack
			d.Why = "model " + l.Name() + " was given up"
		case at.file.HeldBack != "":
			d.Outcome = report.DayHeldBack
			d.Why = at.file.HeldBack
		case l.Why == leftOut:
			d.Outcome = report.DayLeftOut
		default:
			d.Outcome = report.DaySetAside
			d.Why = l.Why
		}
	}
}
