// Package follow tells users what a follower has done, in events and in one line for each day.
package follow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
)

// The kinds of events.
const (
	Taken   = "taken"   // a file is trained on from now on
	Model   = "model"   // a model is published
	Aside   = "aside"   // a file is not trained on
	Again   = "again"   // a job failed, and its files are tried again
	Damage  = "damage"  // a checkpoint was damaged, and the chain continues
	Note    = "note"    // the follower has decided something by itself
	Retrain = "retrain" // a training from scratch has begun, or has an outcome
	Trouble = "trouble" // the chain waits
)

// The standings of files that are no fault of anybody.
const (
	tooFew     = "too_few"
	unusual    = "unusual"
	unfinished = "unfinished"
)

// Event is something that people or programs are told.
type Event struct {
	Kind string `json:"event"`
	File string `json:"file,omitempty"`
	// Late: files that come after it in their order had been trained on before.
	Late bool   `json:"late,omitempty"`
	Job  string `json:"job,omitempty"`
	// Model is where the model lies, Files how many files its job has trained on.
	Model     string `json:"model,omitempty"`
	Files     uint64 `json:"files,omitempty"`
	StateHash string `json:"state_hash,omitempty"`
	// Parts have, in the order of time, the scores of the files before the model was trained on them.
	Parts []report.Part `json:"parts,omitempty"`
	// Days are the entries of the history that it is about.
	Days []report.Day `json:"days,omitempty"`
	// Recommender has those of an event log.
	Recommender *report.Recommender `json:"recommender,omitempty"`
	// Budget compares the model with the full one, if it has a serving budget.
	Budget *report.Budget `json:"budget,omitempty"`
	// Earlier: it was trained before anybody looked, and its scores have been told.
	Earlier bool `json:"earlier,omitempty"`
	// Notices are the warnings of the job that no earlier event has had.
	Notices []string `json:"notices,omitempty"`
	Why     string   `json:"why,omitempty"`
	// HeldBack: the publishing gate has set the file aside.
	HeldBack bool `json:"held_back,omitempty"`
	// Standing is that of its files, as in unusual or too_few.
	Standing string `json:"standing,omitempty"`
	bytes    uint64
	// resized says that an earlier job has read the file at another size.
	resized bool
	// ofResult has the warnings in the result of a published model's job.
	ofResult []string
	// workdir is that of Events.
	workdir string
	// For people, the event of a file also stands for so many more of its link, whose own events are joined to it.
	more   uint64
	joined bool
}

// String is the event for people. It is empty if an earlier event has said it all.
func (e Event) String() string {
	var lines []string
	for _, n := range e.Notices {
		if !report.Routine(n) {
			lines = append(lines, e.Job+": "+n)
		}
	}
	if e.Kind != Model {
		lines = append(lines, e.dailyLines()...)
	}
	if !e.joined {
		lines = append(lines, e.what())
	}
	return strings.Join(lines, "\n")
}

// Warnings returns what a person should look at: the notices, the warnings of the job's result, and why a file was not simply
// trained on.
func (e Event) Warnings() (all []string) {
	for _, warning := range slices.Concat(e.Notices, e.ofResult) {
		if line := e.Job + ": " + warning; !report.Routine(warning) && !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	if !e.joined && slices.Contains([]string{Aside, Again, Damage, Note}, e.Kind) {
		all = append(all, e.what())
	}
	return all
}

// files names the file of an event, and counts those that are joined to it.
func (e Event) files() string {
	if e.more > 0 {
		return fmt.Sprintf("%s (and %s more)", text.Line(e.File), show.Grouped(e.more))
	}
	return text.Line(e.File)
}

func (e Event) what() string {
	switch e.Kind {
	case Taken:
		remark := ""
		if e.resized {
			remark = "; it has changed since it was last read"
		} else if e.Late {
			remark = "; it comes late"
		}
		if e.more > 0 {
			return fmt.Sprintf("%s: trains on %s%s", e.Job, e.files(), remark)
		}
		return fmt.Sprintf("%s: trains on %s, %s%s", e.Job, e.files(), show.Bytes(int64(e.bytes)), remark)
	case Model:
		var lines []string
		if r := e.Recommender; r != nil && r.Events > 0 && len(e.Days) == 0 {
			line := fmt.Sprintf("%s: the newest events before they were trained on: recall@%d %.4f", e.Job, r.K, r.Methods[0].Recall)
			if e.Budget != nil {
				line += " (" + report.FullModel + ")"
			}
			lines = append(lines, line)
		}
		if e.Budget != nil {
			lines = append(lines, fmt.Sprintf("%s: %s", e.Job, e.Budget))
		}
		if len(e.Days) == 0 { // it is the current one again
			lines = append(lines, fmt.Sprintf("%s: model %s in %s", e.Job, e.StateHash, text.Line(e.Model)))
		}
		return strings.Join(append(lines, e.dailyLines()...), "\n")
	case Note:
		return e.Job + ": NOTE: " + text.Line(e.Why)
	case Damage, Retrain:
		return e.Job + ": " + text.Line(e.Why)
	case Again:
		if e.Standing == tooFew {
			return e.Job + ": " + text.Line(e.Why)
		}
		return fmt.Sprintf("%s failed, and its files are tried again: %s", e.Job, text.Line(e.Why))
	case Aside:
		switch {
		case e.Standing == unfinished:
			return fmt.Sprintf("%s is unusual, but its day may be unfinished, so it waits for more records: %s", e.files(), text.Line(e.Why))
		case e.Standing == unusual:
			return fmt.Sprintf("%s is unusual and gives no update, because %s\n  to train on it now: %s", e.files(), text.Line(e.Why), RetryCommand(e.workdir, e.File))
		case e.HeldBack:
			return fmt.Sprintf("%s is held back by the publishing gate, because %s\n  to train on it and publish anyway: %s", e.files(), text.Line(e.Why), RetryCommand(e.workdir, e.File))
		}
		return fmt.Sprintf("%s is set aside: %s\n  a changed file is tried again by itself, this one by: %s", e.files(), text.Line(e.Why), RetryCommand(e.workdir, e.File))
	}
	return "waits: " + text.Line(e.Why)
}

// RetryCommand is the command that releases a file. With a working directory, it needs no running follower.
func RetryCommand(workdir, file string) string {
	if workdir == "" {
		return "fathom follow retry " + text.Shell(file)
	}
	return "fathom follow retry --workdir " + text.Shell(workdir) + " " + text.Shell(file)
}

// Events finds out what has happened since a follower was looked at last.
type Events struct {
	// Workdir is that of a follower on this machine, or empty.
	Workdir string

	known   map[uint64]string // states of the links
	earlier map[uint64]bool   // links that were trained at the first look
	newest  string
	// daysTold is the number of the last link whose days need no line any more.
	daysTold uint64
	trouble  string
	damage   string
	// notes has those that were told, by link.
	notes map[uint64]string
	// retrain has the news of retrainings that were told, by job.
	retrain map[string]string
	// noticed is how many notices of the job noticing have been told.
	noticing string
	noticed  int
}

// Describe adds to an event what the status of its job has to say.
func (s *Events) Describe(e *Event, of *proto.JobStatus) {
	if e.Kind == Model {
		e.Parts = report.PartsOf(of)
		if r, err := report.RecommenderOf(of); err != nil {
			e.Notices = append(e.Notices, err.Error())
		} else if r != nil {
			e.Recommender, e.Notices = r, append(e.Notices, r.Warnings()...)
		}
		if result, err := report.New(of); err != nil {
			e.ofResult = []string{err.Error()}
		} else {
			e.ofResult = result.Warnings
		}
	}
	if s.noticing != e.Job {
		s.noticing, s.noticed = e.Job, 0
	}
	for all := report.NoteworthyOf(of); s.noticed < len(all); s.noticed++ {
		e.Notices = append(e.Notices, all[s.noticed].String())
	}
}

// AddBudget adds what a published model says of its serving budget, if its job has one.
func (e *Event) AddBudget(ctx context.Context, of *proto.JobStatus) {
	if j, err := job.FromJSON(of.GetSpec()); e.Kind != Model || err != nil || !j.Spec.Budget.Serves() {
		return
	}
	m, err := artifact.ManifestAt(ctx, e.Model)
	if err == nil {
		e.Budget, err = report.BudgetOf(m)
	}
	if err != nil {
		e.Notices = append(e.Notices, "the report on the budget cannot be read from here: "+text.Line(err.Error()))
	} else if warning := e.Budget.Warning(); warning != "" {
		e.Notices = append(e.Notices, warning)
	}
}

// Since returns what is new. What was there at the first look is not.
func (s *Events) Since(f *proto.Follower) (all []Event) {
	first := s.known == nil
	if first {
		s.retrain = map[string]string{}
		s.notes = map[uint64]string{}
		s.known, s.earlier, s.newest = map[uint64]string{}, map[uint64]bool{}, f.GetNewest()
	}
	history, err := report.DaysOf(f)
	if err != nil {
		all = append(all, Event{Kind: Trouble, Why: err.Error()})
	}
	for _, l := range f.GetLinks() {
		before := s.known[l.GetNumber()]
		s.known[l.GetNumber()] = l.GetState()
		if why := l.GetWhy(); l.GetState() == "trained" && why != "" && why != s.damage && why != l.GetNote() {
			s.damage, all = why, append(all, Event{Kind: Damage, Job: l.GetJob(), Why: why})
		}
		if note := l.GetNote(); note != "" && note != s.notes[l.GetNumber()] {
			s.notes[l.GetNumber()] = note
			if !first {
				all = append(all, Event{Kind: Note, Job: l.GetJob(), Why: note})
			}
		}
		if first && l.GetState() == "trained" {
			s.earlier[l.GetNumber()] = true
			s.daysTold = l.GetNumber()
		}
		if first && l.GetState() != "training" || before == l.GetState() {
			continue
		}
		if before == "" && l.GetJob() != "" {
			for _, e := range fileEvents(Taken, l, nil) {
				e.resized = resized(f, l, e)
				all = append(all, e)
			}
		}
		if l.GetState() == Aside {
			all = append(all, fileEvents(Aside, l, history)...)
		}
		if l.GetState() == Again {
			all = append(all, Event{Kind: Again, Job: l.GetJob(), Files: l.GetCount(), Why: l.GetWhy(), Standing: standingOf(l)})
		}
	}
	if f.GetNewest() != s.newest {
		starts := s.newest == ""
		s.newest = f.GetNewest()
		for _, l := range f.GetLinks() {
			if l.GetModel() == s.newest && s.newest != "" {
				e := Event{Kind: Model, Job: l.GetJob(), Model: checkpoint.Join(artifact.LineAt(f.GetModels()).Store, s.newest), StateHash: l.GetStateHash(), Files: l.GetCount(), Earlier: s.earlier[l.GetNumber()]}
				e.joined = starts && e.Earlier // a follower that starts again points to its last model, which is no news
				e.Days = publishedDays(f, history, s.daysTold, l.GetNumber())
				s.daysTold = max(s.daysTold, l.GetNumber())
				all = append(all, e)
			}
		}
	}
	if e := LastRetraining(f); e.Why != s.retrain[e.Job] {
		s.retrain[e.Job] = e.Why
		if !first {
			all = append(all, e)
		}
	}
	if f.GetTrouble() != s.trouble {
		if s.trouble = f.GetTrouble(); s.trouble != "" {
			all = append(all, Event{Kind: Trouble, Why: s.trouble})
		}
	}
	for i := range all {
		all[i].workdir = s.Workdir
	}
	return all
}

// resized reports whether a link before l has the event's file at another size.
func resized(f *proto.Follower, l *proto.FollowLink, e Event) bool {
	differs := func(file *proto.FollowedFile) bool { return file.GetName() == e.File && file.GetBytes() != e.bytes }
	return slices.ContainsFunc(f.GetLinks(), func(earlier *proto.FollowLink) bool {
		return earlier.GetNumber() < l.GetNumber() && slices.ContainsFunc(earlier.GetFiles(), differs)
	})
}

// Heading names the state of a link in the state Again or Aside. Unusual files need nobody, so they do not count as set aside.
func Heading(l *proto.FollowLink) string {
	switch {
	case l.GetState() == Again:
		return "is tried again"
	case standingOf(l) == unusual || standingOf(l) == unfinished:
		return "unusual"
	}
	return "set aside"
}

// standingOf returns the standing of a link's first file.
func standingOf(l *proto.FollowLink) string {
	if len(l.GetFiles()) == 0 {
		return ""
	}
	return l.GetFiles()[0].GetStanding()
}

// fileEvents has an event of the kind Taken or Aside for each file of a link. Neighbors with the same reason are joined.
func fileEvents(kind string, l *proto.FollowLink, history []report.Day) (all []Event) {
	lead := 0
	for i, file := range l.GetFiles() {
		e := Event{Kind: kind, File: file.GetName(), Job: l.GetJob(), Late: file.GetLate(), bytes: file.GetBytes()}
		if kind == Aside {
			e.Why = cmp.Or(file.GetHeldBack(), l.GetWhy())
			e.HeldBack = file.GetHeldBack() != ""
			e.Standing = file.GetStanding()
			e.Days = asideDays(history, e)
		}
		if e.joined = i > 0 && e.Why == all[lead].Why && len(e.Days) == 0; e.joined {
			all[lead].more++
		} else {
			lead = i
		}
		all = append(all, e)
	}
	if kind == Taken && len(all) > 0 && l.GetCount() > uint64(len(all)) { // only the first files are told
		all[0].more = l.GetCount() - 1
	}
	return all
}

// LastRetraining returns the latest news of a follower's trainings from scratch. Its Why is empty if there is none.
func LastRetraining(f *proto.Follower) Event {
	for _, l := range slices.Backward(f.GetLinks()) {
		switch {
		case l.GetRetraining() != "":
			return Event{Kind: Retrain, Job: l.GetRetraining(), Why: "retrains from scratch on the recent files, and new files wait for that"}
		case l.GetNotRetrained() != "":
			return Event{Kind: Retrain, Job: l.GetJob(), Why: "the model is not retrained from scratch: " + l.GetNotRetrained()}
		case l.GetContest() != "":
			return Event{Kind: Retrain, Job: l.GetJob(), Why: l.GetContest()}
		}
	}
	return Event{}
}
