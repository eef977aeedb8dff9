package follow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
)

// The kinds of events.
const (
	Taken   = "taken"   // a file is trained on from now on
	Model   = "model"   // a model is published
	Aside   = "aside"   // a file is not trained on
	Again   = "again"   // a job failed, and its files are tried again
	Damage  = "damage"  // a checkpoint was damaged, and the chain continues
	Retrain = "retrain" // a training from scratch has begun, or has an outcome
	Trouble = "trouble" // the chain waits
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
	bytes    uint64
}

// String is the event for people.
func (e Event) String() string {
	var lines strings.Builder
	for _, n := range e.Notices {
		lines.WriteString(e.Job + ": " + n + "\n")
	}
	return lines.String() + e.what()
}

func (e Event) what() string {
	switch e.Kind {
	case Taken:
		late := ""
		if e.Late {
			late = "; it comes late"
		}
		return fmt.Sprintf("%s: trains on %s, %s%s", e.Job, text.Line(e.File), show.Bytes(int64(e.bytes)), late)
	case Model:
		before := ""
		for _, p := range e.Parts {
			if p.Quality != nil {
				before += fmt.Sprintf("%s: %s before it was trained on: AUC %s, log loss %.4f\n", e.Job, text.Line(p.Name), p.Quality.AUC, p.Quality.LogLoss)
			}
		}
		if r := e.Recommender; r != nil && r.Events > 0 {
			before += fmt.Sprintf("%s: the newest events before they were trained on: recall@%d %.4f\n", e.Job, r.K, r.Methods[0].Recall)
		}
		if e.Budget != nil {
			before += fmt.Sprintf("%s: %s\n", e.Job, e.Budget)
		}
		return fmt.Sprintf("%s%s: model %s in %s", before, e.Job, e.StateHash, text.Line(e.Model))
	case Damage, Retrain:
		return e.Job + ": " + text.Line(e.Why)
	case Again:
		return fmt.Sprintf("%s failed, and its files are tried again: %s", e.Job, text.Line(e.Why))
	case Aside:
		if e.HeldBack {
			return fmt.Sprintf("%s is set aside: held back by the publishing gate, because %s\n  to train on it and publish anyway: fathom follow retry %s", text.Line(e.File), text.Line(e.Why), text.Shell(e.File))
		}
		return fmt.Sprintf("%s is set aside: %s\n  a changed file is tried again by itself, this one by: fathom follow retry %s", text.Line(e.File), text.Line(e.Why), text.Shell(e.File))
	}
	return "waits: " + text.Line(e.Why)
}

// Events finds out what has happened since a follower was looked at last.
type Events struct {
	known   map[uint64]string // states of the links
	earlier map[uint64]bool   // links that were trained at the first look
	newest  string
	trouble string
	damage  string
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
	}
	if s.noticing != e.Job {
		s.noticing, s.noticed = e.Job, 0
	}
	for all := report.NoticesOf(of); s.noticed < len(all); s.noticed++ {
		e.Notices = append(e.Notices, all[s.noticed].String())
	}
}

// AddBudget adds what a published model says of its serving budget, if its job has one.
func (e *Event) AddBudget(ctx context.Context, of *proto.JobStatus) {
	if j, err := job.FromJSON(of.GetSpec()); e.Kind != Model || err != nil || !j.Spec.Budget.Serves() {
		return
	}
	m, err := export.ManifestAt(ctx, e.Model)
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
		s.known, s.earlier, s.newest = map[uint64]string{}, map[uint64]bool{}, f.GetNewest()
	}
	for _, l := range f.GetLinks() {
		before := s.known[l.GetNumber()]
		s.known[l.GetNumber()] = l.GetState()
		if why := l.GetWhy(); l.GetState() == "trained" && why != "" && why != s.damage {
			s.damage, all = why, append(all, Event{Kind: Damage, Job: l.GetJob(), Why: why})
		}
		if first && l.GetState() == "trained" {
			s.earlier[l.GetNumber()] = true
		}
		if first && l.GetState() != "training" || before == l.GetState() {
			continue
		}
		for _, file := range l.GetFiles() {
			e := Event{File: file.GetName(), Job: l.GetJob(), Late: file.GetLate(), bytes: file.GetBytes()}
			if before == "" && l.GetJob() != "" {
				e.Kind = Taken
				all = append(all, e)
			}
			if l.GetState() == Aside {
				e.Kind, e.Why, e.HeldBack = Aside, cmp.Or(file.GetHeldBack(), l.GetWhy()), file.GetHeldBack() != ""
				all = append(all, e)
			}
		}
		if l.GetState() == Again {
			all = append(all, Event{Kind: Again, Job: l.GetJob(), Files: l.GetCount(), Why: l.GetWhy()})
		}
	}
	if f.GetNewest() != s.newest {
		s.newest = f.GetNewest()
		for _, l := range f.GetLinks() {
			if l.GetModel() == s.newest && s.newest != "" {
				all = append(all, Event{Kind: Model, Job: l.GetJob(), Model: checkpoint.Join(f.GetModels(), s.newest), StateHash: l.GetStateHash(), Files: l.GetCount(), Earlier: s.earlier[l.GetNumber()]})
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
