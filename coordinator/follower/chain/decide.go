package chain

import (
	"cmp"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

// Table is what a follower has found when it last looked.
type Table struct {
	// Present are the files that are there, and Settled those of them that no longer grow, in their order and with their times.
	Settled, Present []File
	// Periods says that the files may change in any way. Otherwise they are a list that only grows, as those of an event log.
	Periods bool
	// OnlyUpdates says that the follower does not retrain, so nothing can be left to a retraining.
	OnlyUpdates bool
	// Delay is how long records wait for their labels, and Calm how long no job has failed.
	Delay, Calm time.Duration
	// Edited is the number of the last link that was made before the job was last changed.
	Edited uint64
	// Tables is a digest of the versions of the side tables' and the catalog's files. It is empty without any, and while one is written.
	Tables string
	// Untold is the number of the first link whose outcome nobody has been told yet, or 0. Later models do not end its alarm.
	Untold uint64
}

// Action is what a follower does about a period.
type Action string

// The actions.
const (
	Nothing Action = "nothing"
	// Wait lets the files go with the next ones.
	Wait   Action = "wait"
	Update Action = "update"
	// Retry gives a file a job of its own, ahead of the new ones.
	Retry Action = "retry"
	// Review has the gate compare the records with the known ones of those days. Other records make a retraining due.
	Review Action = "review"
	// Hold asks for a person.
	Hold Action = "hold"
)

// Decision is about the files of a period that have one state.
type Decision struct {
	Files  []File
	State  FileState
	Action Action
	Reason string

	// linked has each file as the chain knows it, and order its index in Table.Settled.
	linked []linkedFile
	order  []int
	// goneAside is the period of known.goneAside that a Review compares the files with. With nil, it compares them with the learned ones.
	goneAside *gonePeriod
}

// Plan is the result of Decide.
type Plan struct {
	// Decisions cover all settled files that the newest model lacks, oldest first.
	Decisions []Decision

	chain Chain
	Table
	known *known
	// lastLearned is the position of the last settled file that a model has. retook is Link.Retook.
	lastLearned int
	retook      string
}

// Decide is the one place that says what becomes of the files of a table.
func (c Chain) Decide(t Table) *Plan {
	p := &Plan{chain: c, Table: t, known: c.known(t), lastLearned: -1}
	linked := c.locate(t.Settled)
	var open []int
	for i, k := range linked {
		if k.trained() {
			p.lastLearned = i
		}
		if !k.trained() || !Same(k.file, t.Settled[i]) {
			open = append(open, i)
		}
	}
	periods := slices.Collect(slices.Chunk(open, 1))
	if t.Periods {
		periods = timespan.Periods(open, func(i int) (string, timespan.Span) { return t.Settled[i].Name, t.Settled[i].Span })
	}
	for _, period := range periods {
		p.decidePeriod(period, linked)
	}
	p.finishShortDays()
	p.retakeWhatLasts()
	p.learnWhatHasPassed()
	p.holdWhatIsOverdue()
	return p
}

// decidePeriod adds the decisions about the settled files at some positions.
func (p *Plan) decidePeriod(period []int, linked []linkedFile) {
	var files []File
	for _, i := range period {
		files = append(files, p.Settled[i])
	}
	stale := p.known.old(spanOf(files))
	var all []Decision
	for n, i := range period {
		f := files[n]
		d := p.decideFile(&f, linked[i], stale)
		at := slices.IndexFunc(all, func(other Decision) bool {
			return other.State == d.State && other.Action == d.Action && other.goneAside == d.goneAside
		})
		if at < 0 {
			at = len(all)
			all = append(all, d)
		}
		all[at].Files = append(all[at].Files, f)
		all[at].linked = append(all[at].linked, linked[i])
		all[at].order = append(all[at].order, i)
	}
	// Numbered files outside a partition may be those of many days.
	whole := spanOf(files).Dated() || timespan.InPartition(files[0].Name)
	grown := whole && slices.ContainsFunc(all, func(d Decision) bool { return d.State == New && d.Action == Update })
	for i, d := range all {
		if grown && (d.State.In(Unusual, Unfinished) || d.State == HeldBack && d.linked[0].file.Short) {
			all[i].Action, all[i].Reason = Update, "more of its period has come"
		}
	}
	p.Decisions = append(p.Decisions, all...)
}

// decideFile returns the decision about a file that the newest model lacks, and sets the members that its next link needs.
func (p *Plan) decideFile(f *File, k linkedFile, stale bool) Decision {
	state := k.state()
	decide := func(action Action, reason string) Decision {
		return Decision{State: state, Action: action, Reason: reason}
	}
	why := func() string { return cmp.Or(k.file.HeldBack, k.link.Why) }
	continues := p.chain.Head() != nil
	untouched := state != New && Same(k.file, *f)
	reviewable := p.Periods && continues && !isServed(*f) && !beyond(*f, p.known.newest)
	f.Replaces = p.known.replaces(*f)
	f.Overruled = untouched && state == Released
	edited := untouched && state.In(HeldBack, Failed, Early) && k.link.Number <= p.Edited
	repaired := untouched && state.In(HeldBack, Failed, Unusual, Unfinished) && p.tablesMayPass(k.link)

	switch {
	case state == InJob:
		return decide(Nothing, "its job is under way")
	// A copy or an upload gives a file a new version, and a removal changes one that a server has written.
	case state == LeftOut, state == Skipped && (f.Size == k.file.Size || isServed(*f)):
		return decide(Nothing, why())
	case state == RolledBack && isServed(*f), state == New && f.Merged > 0:
		f.Quiet = continues
		if continues {
			return decide(Wait, "its events were acknowledged, so the next model stores them")
		}
		return decide(Update, "it is new")
	case !untouched:
		return p.decideChanged(*f, k, reviewable, stale)
	case edited, repaired, f.Overruled:
		if reviewable && (k.link.Reviewed || f.Replaces > 0) {
			return decide(Review, "it is tried again")
		}
		return decide(Update, "it is tried again")
	case state == Early:
		f.Quiet = true
		if continues {
			return decide(Wait, why())
		}
		return decide(Hold, why())
	// A compaction is held back as a duplicate for as long as its parts are still there.
	case state == HeldBack && reviewable && f.Replaces > 0 && f.Replaces != k.file.Replaces:
		return decide(Review, "the files that it repeats are gone")
	case state == Failed && p.due(k.link):
		return decide(Retry, "its job has failed through no fault of its own")
	case state.In(HeldBack, Failed) && p.alarms(*f, k):
		return decide(Hold, why())
	}
	return decide(Nothing, why())
}

// alarms reports whether a file that is held back or has failed still asks for a person. Nothing tells a true storm from damage, and
// an alarm without end would hide the next one. So it ends once some later models are there. A file that replaces learned records
// may be an erasure, which those models lack.
func (p *Plan) alarms(f File, k linkedFile) bool {
	recent := p.chain.settled(timespan.LastingPeriods) < k.link.Number
	untold := p.Untold > 0 && k.link.Number >= p.Untold
	return recent || untold || f.Replaces > 0 || k.file.Replaces > 0
}

// decideChanged is decideFile for a file that no link has in this version.
func (p *Plan) decideChanged(f File, k linkedFile, reviewable, stale bool) Decision {
	d := Decision{State: New, Action: Update, Reason: "it is new", goneAside: p.known.goneAsideOf(f, k)}
	switch {
	case d.goneAside != nil && p.chain.Head() != nil:
		d.Action, d.Reason = Review, "it may have the same records as files that are set aside"
	case reviewable && (k.trained() || f.Replaces > 0 || stale):
		d.Action, d.Reason = Review, "it has records of earlier days"
	case k.trained() && !beyond(f, p.known.newest):
		d.State, d.Action, d.Reason = Learned, Nothing, "an earlier version of it is learned"
	}
	return d
}

// finishShortDays takes an unfinished period for an unusual one once a later day has come. Every day of a shop or an office is short.
func (p *Plan) finishShortDays() {
	for i, d := range p.Decisions {
		if d.State != Unfinished {
			continue
		}
		span := spanOf(d.Files)
		later := func(f File) bool { return f.Oldest > span.Oldest && !f.SameDay(span) }
		if slices.ContainsFunc(p.Settled, later) {
			p.Decisions[i].State = Unusual
		}
	}
}

// after returns the decisions with some states about the periods after a time. Without times, those are the ones after the newest model.
func (p *Plan) after(newest int64, states ...FileState) (all []*Decision) {
	head := p.chain.Head()
	for i, d := range p.Decisions {
		if head == nil || !d.State.In(states...) {
			continue
		}
		if newest > 0 && spanOf(d.Files).Newest > newest || newest == 0 && d.linked[0].link.Number > head.Number {
			all = append(all, &p.Decisions[i])
		}
	}
	return all
}

// retakeWhatLasts gives the newest unusual periods an update after all: together, if they are enough for a lasting change, or
// else if they recur. With a label delay, later days are in the model before the labels of these are judged.
func (p *Plan) retakeWhatLasts() {
	row := p.after(p.known.matured, Unusual, Unfinished)
	if len(row) >= timespan.LastingPeriods {
		newest := row[len(row)-1].Files
		name := bare(newest[len(newest)-1].Name)
		if !slices.ContainsFunc(p.chain, func(l Link) bool { return l.Retook == name }) {
			p.retook = name
			for _, d := range row[max(0, len(row)-lastingMax):] {
				d.Action, d.Reason = Update, "it may be part of a lasting change"
			}
			return
		}
	}
	for _, d := range p.after(p.known.newest, Unusual) {
		span := spanOf(d.Files)
		weekAgo := timespan.Span{Oldest: span.Oldest - 7*daySeconds, Newest: span.Newest - 7*daySeconds}
		alike := func(other Decision) bool { return other.State == Unusual && spanOf(other.Files).SameDay(weekAgo) }
		if d.Action == Nothing && slices.ContainsFunc(p.Decisions, alike) {
			d.overrule("it is unusual, as was the same day of the week before, and so counts as ordinary")
		}
	}
}

// learnWhatHasPassed gives unusual periods the update that stands in for a retraining. It waits until a later model has shown that
// the change did not last, and until a new period can follow at once, which sets the level of the predictions right again.
func (p *Plan) learnWhatHasPassed() {
	head := p.chain.Head()
	if !p.OnlyUpdates || head == nil {
		return
	}
	follows := false
	for i, d := range slices.Backward(p.Decisions) {
		follows = follows || d.State == New && d.Action == Update
		if follows && d.Action == Nothing && d.State.In(Unusual, Unfinished) && d.linked[0].link.Number < head.Number {
			p.Decisions[i].overrule("it is unusual, and is learned by an update because this follower does not retrain")
		}
	}
}

// overrule gives the files an update that the gate cannot stop.
func (d *Decision) overrule(reason string) {
	d.Action, d.Reason = Update, reason
	for i := range d.Files {
		d.Files[i].Overruled = true
	}
}

// holdWhatIsOverdue is the net below all rules: it asks for a person if the newest finished period is sound, and gives no model. One
// that waits for more records may do so for as many periods as a lasting change takes, and as its labels need.
func (p *Plan) holdWhatIsOverdue() {
	lacking := p.after(p.known.newest, Unusual, Unfinished, Early)
	if len(lacking) == 0 {
		return
	}
	newest := lacking[len(lacking)-1]
	finished := newest
	if newest.State == Unfinished && len(lacking) > 1 {
		finished = lacking[len(lacking)-2]
	}
	patience := timespan.LastingPeriods + int(p.Delay.Seconds()/daySeconds)
	switch {
	case newest.Action == Update, finished.Action == Update:
	case finished.State == Unusual:
		finished.Action = Hold
		finished.Reason += "; if that is true, nothing has to be done"
	case p.Periods && len(lacking) > patience:
		newest.Action = Hold
		newest.Reason += "; and the periods before it are in no model either"
	}
}

// Dated reports whether the learned records have times.
func (p *Plan) Dated() bool { return p.known.newest > 0 }

// Ahead returns the newest learned time if records of the present would be too old for an update, and otherwise the zero time.
func (p *Plan) Ahead(now time.Time) time.Time {
	if !p.known.old(timespan.Span{Oldest: now.Unix(), Newest: now.Unix()}) {
		return time.Time{}
	}
	return time.Unix(p.known.newest, 0).UTC()
}

// With returns the files for which one of some actions is decided.
func (p *Plan) With(actions ...Action) (files []File) {
	for _, d := range p.Decisions {
		if slices.Contains(actions, d.Action) {
			files = append(files, d.Files...)
		}
	}
	return files
}
