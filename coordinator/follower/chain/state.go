package chain

import (
	"cmp"
	"slices"
)

// FileState is what has become of a data file. docs/incremental-training.md describes the states for users.
type FileState string

// These follow from Link.State.
const (
	// New files are in no link.
	New     FileState = "new"
	InJob   FileState = "in_job"
	Learned FileState = "learned"
)

// These are stored in Link.Cause, for all files of a link that is Aside.
const (
	// Early files had too few records for a job, and go with the next files.
	Early FileState = "too_few"
	// Failed files were checked or trained on, and gave no model: their job has failed, was cancelled, or was stopped by the gate.
	Failed FileState = "failed"
	// RolledBack files are in a model that was given up.
	RolledBack FileState = "rolled_back"
	// LeftOut files were taken out for good by a person.
	LeftOut FileState = "left_out"
	// Skipped files were never checked or trained on, as those that were there before a follower began with --new-only.
	Skipped FileState = "skipped"
)

// These are stored in File.State. They are verdicts on single files, and take precedence over Link.Cause.
const (
	// HeldBack files have failed the publishing gate for damage.
	HeldBack FileState = "held_back"
	// Unusual files are sound, but give no update.
	Unusual FileState = "unusual"
	// Unfinished files are unusual, and have only a part of their day.
	Unfinished FileState = "unfinished"
	// Released files wait for a job, because a person has overruled the gate.
	Released FileState = "released"
)

// StateOf returns the state of one of the link's files. l may be nil.
func (l *Link) StateOf(f File) FileState {
	switch {
	case l == nil:
		return New
	case l.State == Trained:
		return Learned
	case l.State != Aside:
		return InJob
	}
	return cmp.Or(f.State, l.Cause)
}

// setAside keeps the link's files out of all jobs. why is for people.
func (l *Link) setAside(cause FileState, why string) {
	l.State = Aside
	l.Cause = cause
	l.Why = why
}

// holdBack records the gate's verdict on a file. why is empty if the file has passed. plausible says that it is not damaged.
func (f *File) holdBack(why string, plausible bool) {
	f.HeldBack = why
	f.Overruled = false
	switch {
	case why == "":
		f.State = ""
	case plausible && f.Short:
		f.State = Unfinished
	case plausible:
		f.State = Unusual
	default:
		f.State = HeldBack
	}
}

// In reports whether the state is among the given ones.
func (s FileState) In(states ...FileState) bool { return slices.Contains(states, s) }

// CountOf returns how many of the link's named files are in one of the given states.
func (l *Link) CountOf(states ...FileState) (files int) {
	for _, f := range l.Files {
		if l.StateOf(f).In(states...) {
			files++
		}
	}
	return files
}

func (p linkedFile) state() FileState { return p.link.StateOf(p.file) }
