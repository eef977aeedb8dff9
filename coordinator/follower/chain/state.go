package chain

import "slices"

// FileState is what has become of a file, and so of its period.
type FileState string

// The states. docs/incremental-training.md describes them.
const (
	New     FileState = "new"
	InJob   FileState = "in_job"
	Learned FileState = "learned"
	// Early files were too few for a job, and go with the next ones.
	Early FileState = "too_few"
	// Unusual files are sound, but give no update. Unfinished ones are unusual, and have only a part of their day.
	Unusual    FileState = "unusual"
	Unfinished FileState = "unfinished"
	// HeldBack files have failed the gate for damage, and Released ones wait for a job because somebody has overruled it.
	HeldBack FileState = "held_back"
	Released FileState = "released"
	// Failed files are those of a job that has failed or was cancelled.
	Failed     FileState = "failed"
	RolledBack FileState = "rolled_back"
	LeftOut    FileState = "left_out"
	// Skipped files were there before a follower that began with --new-only.
	Skipped FileState = "skipped"
)

// FileState derives that of one of the link's files. l may be nil.
func (l *Link) StateOf(f File) FileState {
	switch {
	case l == nil:
		return New
	case l.State == Trained:
		return Learned
	case l.State != Aside:
		return InJob
	case l.Hash != "":
		return RolledBack
	case l.LeftOut:
		return LeftOut
	case l.Early:
		return Early
	case f.HeldBack == "" && l.tried():
		return Failed
	case f.HeldBack == "":
		return Skipped
	case f.Released:
		return Released
	case f.Plausible && f.Short:
		return Unfinished
	case f.Plausible || !l.tried(): // the latter is a backfill that no retraining reads
		return Unusual
	}
	return HeldBack
}

// In reports whether the state is one of some.
func (s FileState) In(some ...FileState) bool { return slices.Contains(some, s) }

// CountOf returns how many of the link's named files have one of some states.
func (l *Link) CountOf(some ...FileState) (files int) {
	for _, f := range l.Files {
		if l.StateOf(f).In(some...) {
			files++
		}
	}
	return files
}

// tried reports whether a job or the gate has looked at the link's files.
func (l *Link) tried() bool { return l.Job != "" || l.Reviewed }

func (p linkedFile) state() FileState { return p.link.StateOf(p.file) }
