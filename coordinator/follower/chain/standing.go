package chain

import "slices"

// Standing is what has become of a file, and so of its period.
type Standing string

// The standings. docs/incremental-training.md describes them.
const (
	New     Standing = "new"
	InJob   Standing = "in_job"
	Learned Standing = "learned"
	// Early files were too few for a job, and go with the next ones.
	Early Standing = "too_few"
	// Unusual files are sound, but give no update. Unfinished ones are unusual, and have only a part of their day.
	Unusual    Standing = "unusual"
	Unfinished Standing = "unfinished"
	// HeldBack files have failed the gate for damage, and Released ones wait for a job because somebody has overruled it.
	HeldBack Standing = "held_back"
	Released Standing = "released"
	// Failed files are those of a job that has failed or was cancelled.
	Failed     Standing = "failed"
	RolledBack Standing = "rolled_back"
	LeftOut    Standing = "left_out"
	// Skipped files were there before a follower that began with --new-only.
	Skipped Standing = "skipped"
)

// Standing derives that of one of the link's files. l may be nil.
func (l *Link) Standing(f File) Standing {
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

// In reports whether the standing is one of some.
func (s Standing) In(some ...Standing) bool { return slices.Contains(some, s) }

// CountOf returns how many of the link's named files have one of some standings.
func (l *Link) CountOf(some ...Standing) (files int) {
	for _, f := range l.Files {
		if l.Standing(f).In(some...) {
			files++
		}
	}
	return files
}

// tried reports whether a job or the gate has looked at the link's files.
func (l *Link) tried() bool { return l.Job != "" || l.Reviewed }

func (p place) standing() Standing { return p.link.Standing(p.file) }
