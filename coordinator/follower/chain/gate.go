package chain

import (
	"slices"
	"strings"
)

// heldBack is the Why of a link whose files the publishing gate has stopped; each file has its own reason.
const heldBack = "held back by the publishing gate"

// unusual replaces it if none of them is damaged.
const unusual = "unusual, and left to a later update or retraining"

// Rejection is why the publishing gate has stopped a job.
type Rejection struct {
	// Files has the reasons of the files that have failed, by name. Model counts only if there are none.
	Files map[string]string
	Model string
	// Tables has the reasons of the side tables or the catalog. If there are any, all files wait for a repair of those.
	Tables string
	// Matured are files of earlier jobs whose records have waited for late labels, and have failed now. Each is HeldBack.
	Matured []File
	// Short names the files that may pass with the rest of their period, and Plausible those that are unusual but not damaged.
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
	// Refit says that the change has moved numbers out of the model's bins or scale.
	Refit bool
	// Why is set if a period of earlier days looks broken. Waits says that its records still wait for late labels.
	Why   string
	Waits bool
}

// identified returns files with the digests of the periods that they are the first of.
func identified(files []File, found []Finding) []File {
	first := map[string]Finding{}
	for _, f := range found {
		if f.Records > 0 { // the check of matured labels counts only some
			first[bare(f.File)] = f
		}
	}
	files = slices.Clone(files)
	for i, f := range files {
		files[i].Records, files[i].Digest = first[bare(f.Name)].Records, first[bare(f.Name)].Digest
	}
	return files
}

// Overruled reports whether the link's files were released, so that the gate cannot stop its model.
func (l *Link) Overruled() bool { return len(l.Files) > 0 && l.Files[0].Overruled }

// Rejected is the link under way after the gate has stopped its model. Files that have failed are held back, and the
// others are as new. If only the model has failed, halves of the files are tried until one period is to blame. Those of
// servers are not halved, because small parts of anything would pass.
func (c Chain) Rejected(r Rejection, present []File, found ...Finding) []Link {
	l := c.Active()
	var held []File
	for _, p := range (&Link{Table: l.Table, Files: identified(l.Files, found)}).Periods() {
		moved := c.moved(p, present)
		for _, f := range p {
			f.Short = r.Short[f.Name]
			f.holdBack(r.Files[f.Name], r.Plausible[f.Name] || moved)
			if r.Tables != "" {
				f.holdBack(strings.TrimSuffix(r.Tables+"; "+f.HeldBack, "; "), false)
			}
			if f.HeldBack != "" && f.Dated() == spanOf(p).Dated() { // a repair of the day does not touch the records without a date
				held = append(held, f)
			}
		}
	}
	var sources Chain // the links that give the matured files up
	for i, k := range c.locate(r.Matured) {
		if k.link != nil && k.link.State == Aside && k.file.HeldBack != "" && Same(k.file, r.Matured[i]) {
			r.Model = bare(k.file.Name) + " was read with it: " + k.file.HeldBack
			continue // holding it back once more would change nothing, and the same job would fail for ever
		}
		if k.link != nil && k.link.Number != l.Number {
			sources = sources.Apply([]Link{k.link.without(Names(r.Matured)...)})
		}
		f := r.Matured[i]
		f.Span = k.file.Span
		f.holdBack(f.HeldBack, r.Plausible[f.Name])
		held = append(held, f)
	}
	if len(held) == 0 {
		if len(l.Periods()) > 1 && !l.live() {
			return c.Failed(r.Model, true)
		}
		held = slices.Clone(l.Files)
		for i := range held {
			held[i].holdBack(r.Model, false)
		}
	}
	l.setAside(Failed, heldBack)
	l.Files = held
	l.Once, l.Failures, l.ByTables = false, 0, r.Tables != ""
	if l.CountOf(HeldBack) == 0 {
		l.Why = unusual
	}
	return append([]Link{*l}, sources...)
}

// moved reports whether a period has the records of a learned one that is gone, as after the repair of a wrong date. It is no duplicate.
func (c Chain) moved(period, present []File) bool {
	return slices.ContainsFunc(c.learned(), func(k linkedFile) bool {
		return k.file.Records > 0 && sameRecords([]File{k.file}, period) && len(among([]File{k.file}, present)) == 0
	})
}
