package history

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
)

// skipped reports whether a link only says where a chain began. That changes nothing about the days of an earlier chain.
func skipped(l chain.Link) bool {
	return l.State == chain.Aside && l.Job == "" && l.Cause != chain.LeftOut
}

// outcomes maps the state of a file to the outcome of its day. A day in any other state is waiting.
var outcomes = map[chain.FileState]report.DayOutcome{
	chain.Learned:    report.DayPublished,
	chain.Unusual:    report.DayUnusual,
	chain.HeldBack:   report.DayHeldBack,
	chain.Failed:     report.DaySetAside,
	chain.RolledBack: report.DayRolledBack,
	chain.LeftOut:    report.DayLeftOut,
}

// setOutcomes derives what has become of each day. One of which the chain knows nothing any more stays as it was.
func setOutcomes(days []report.Day, links chain.Chain, newest uint64, withdrawn map[uint64]bool) {
	type linkedFile struct {
		link *chain.Link
		file chain.File
	}
	byName := map[string]linkedFile{}
	byNumber := map[uint64]*chain.Link{}
	for i := range links {
		l := &links[i]
		if skipped(*l) {
			continue
		}
		byNumber[l.Number] = l
		for _, file := range l.Files {
			byName[gate.Name(file.Name)] = linkedFile{l, file}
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
		judged := slices.Contains([]report.DayOutcome{report.DayHeldBack, report.DaySetAside, report.DayUnusual}, d.Outcome)
		if letGo && (judged || len(l.Files) > 0 && d.Outcome != report.DayPublished) {
			continue // that holds until the next verdict, which never comes if the file was deleted or has only got another name
		}
		state := l.StateOf(at.file)
		switch {
		case withdrawn[l.Number]:
			state = chain.RolledBack
		case letGo || state == chain.Learned && l.Number > newest:
			state = chain.New
		}
		d.Link, d.Note = l.Number, l.Note
		d.Outcome = cmp.Or(outcomes[state], report.DayWaiting)
		d.Model, d.Why = "", ""
		switch {
		case state == chain.Learned:
			d.Model = l.Name()
		case state == chain.RolledBack:
			d.Why = "model " + l.Name() + " was withdrawn"
		case !state.In(chain.New, chain.Released, chain.LeftOut):
			d.Why = cmp.Or(at.file.HeldBack, l.Why)
		}
	}
}
