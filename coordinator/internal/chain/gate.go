package chain

import "slices"

// heldBack is the Why of a link whose files the publishing gate has stopped; each file has its own reason.
const heldBack = "held back by the publishing gate"

// Rejection is why the publishing gate has stopped a job.
type Rejection struct {
	// Files has the reasons of the files that have failed, by name. Model counts only if there are none.
	Files map[string]string
	Model string
	// Matured are files of earlier jobs whose records have waited for late labels, and have failed now. Each is HeldBack.
	Matured []File
}

// Overruled reports whether the link's files were released, so that the gate cannot stop its model.
func (l *Link) Overruled() bool { return len(l.Files) > 0 && l.Files[0].Released }

// Rejected is the link under way after the gate has stopped its model. Files that have failed are held back, and the
// others are as new. If only the model has failed, halves of the files are tried until one file is to blame. Those of
// servers are not halved, because small parts of anything would pass.
func (c Chain) Rejected(r Rejection) []Link {
	l := c.Active()
	var held []File
	for _, f := range l.Files {
		if f.HeldBack = r.Files[f.Name]; f.HeldBack != "" {
			f.Released = false // or it would be taken again at once
			held = append(held, f)
		}
	}
	var sources Chain // the links that give the matured files up
	for _, f := range r.Matured {
		if from, _ := c.Apply(sources).with(f.Name); from != nil {
			sources = sources.Apply([]Link{from.without(f.Name)})
		}
		held = append(held, f)
	}
	if len(held) == 0 {
		if len(l.Files) > 1 && !l.live() {
			return c.Failed(r.Model, true)
		}
		held = slices.Clone(l.Files)
		for i := range held {
			held[i].HeldBack = r.Model
			held[i].Released = false
		}
	}
	l.State, l.Why, l.Files, l.Once, l.Failures = Aside, heldBack, held, false, 0
	return append([]Link{*l}, sources...)
}

// HeldBack counts the link's files that wait for a person, because the gate has stopped them or their job has failed.
func (l *Link) HeldBack() (files int) {
	if l.State != Aside || l.Job == "" || l.Hash != "" || l.Early {
		return 0
	}
	for _, f := range l.Files {
		if f.HeldBack == "" || !f.Released {
			files++
		}
	}
	return files
}
