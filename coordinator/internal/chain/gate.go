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
	// Short and Plausible have the names of the files for which those members of File are set.
	Short, Plausible map[string]bool
}

// Finding is what the gate has found about a period.
type Finding struct {
	// Name is the period's, and File that of its first file.
	Name, File string
	// Records and Digest are as in File.
	Records int64
	Digest  string
	// Accepted is what a lasting change is about, if the period is part of one.
	Accepted string
	// Why is set if a period of earlier days looks broken. Waits says that its records still wait for late labels.
	Why   string
	Waits bool
}

// identified returns files with the digests of the periods that they are the first of.
func identified(files []File, found []Finding) []File {
	first := map[string]Finding{}
	for _, f := range found {
		first[bare(f.File)] = f
	}
	files = slices.Clone(files)
	for i, f := range files {
		files[i].Records, files[i].Digest = first[bare(f.Name)].Records, first[bare(f.Name)].Digest
	}
	return files
}

// Overruled reports whether the link's files were released, so that the gate cannot stop its model.
func (l *Link) Overruled() bool { return len(l.Files) > 0 && l.Files[0].Released }

// Rejected is the link under way after the gate has stopped its model. Files that have failed are held back, and the
// others are as new. If only the model has failed, halves of the files are tried until one period is to blame. Those of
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
	var matured []string
	for _, f := range r.Matured {
		matured = append(matured, f.Name)
	}
	var sources Chain // the links that give the matured files up
	for i, k := range c.places(r.Matured) {
		if k.link != nil && k.link.State == Aside && k.file.HeldBack != "" && same(k.file, r.Matured[i]) {
			r.Model = bare(k.file.Name) + " was read with it: " + k.file.HeldBack
			continue // holding it back once more would change nothing, and the same job would fail for ever
		}
		if k.link != nil && k.link.Number != l.Number {
			sources = sources.Apply([]Link{k.link.without(matured...)})
		}
		r.Matured[i].Span, r.Matured[i].Rechecked = k.file.Span, k.file.Rechecked
		held = append(held, r.Matured[i])
	}
	for i, f := range held {
		held[i].Short, held[i].Plausible = r.Short[f.Name], r.Plausible[f.Name]
	}
	if len(held) == 0 {
		if len(l.Periods()) > 1 && !l.live() {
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
	if l.State != Aside || !l.tried() || l.Hash != "" || l.Why == tooEarly {
		return 0
	}
	for _, f := range l.Files {
		if f.HeldBack == "" || !f.Released {
			files++
		}
	}
	return files
}

// tried reports whether a job or the gate has looked at the link's files.
func (l *Link) tried() bool { return l.Job != "" || l.Reviewed }
