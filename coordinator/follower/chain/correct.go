package chain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// After a bad day people correct the chain.

// BackTo makes the model of a link the newest again. The files since then are aside, those of a job
// under way are as new.
func (c Chain) BackTo(number uint64) ([]Link, error) {
	i, ok := c.find(number)
	switch {
	case !ok || c[i].State != Trained:
		return nil, fmt.Errorf("the follower has no model %s", name(number))
	case c[i].Checkpoint == "":
		return nil, fmt.Errorf("model %s is not kept any more", name(number))
	}
	var changed []Link
	for _, l := range c[i+1:] {
		switch l.State {
		case Training:
			changed = append(changed, l.released())
		case Trained:
			l.setAside(RolledBack, "model "+l.Name()+" was withdrawn")
			changed = append(changed, l)
		}
	}
	return changed, nil
}

// LeaveOut sets some files aside for good. If a model has one, the chain goes back to the model before, and the other files since
// then are as new. If that model is not kept, the next retraining goes without them. retrains says that there are retrainings.
func (c Chain) LeaveOut(retrains bool, files ...File) ([]Link, error) {
	out := Link{Number: c.next(), State: Aside, Cause: LeftOut, Why: "left out"}
	names := Names(files)
	var changed Chain
	var trained []*Link // that have some of them
	folded := false
	for i, k := range c.locate(files) {
		f := files[i]
		if Same(k.file, f) {
			f.Late, f.Records, f.Digest = k.file.Late, k.file.Records, k.file.Digest
		}
		f.State, f.HeldBack, f.Short = "", "", false
		out.Files = append(out.Files, f)
		folded = folded || k.trained() && !slices.ContainsFunc(k.link.Files, func(has File) bool { return has.Name == k.file.Name })
		switch l := k.link; {
		case l == nil || slices.Contains(trained, l):
		case l.State == Training:
			changed = changed.Apply([]Link{l.released()})
		case l.State == Trained:
			trained = append(trained, l)
		default:
			changed = changed.Apply([]Link{l.without(names...)})
		}
	}
	if len(trained) == 0 {
		return append(changed, out), nil
	}
	first := slices.MinFunc(trained, func(a, b *Link) int { return cmp.Compare(a.Number, b.Number) })
	at, _ := c.find(first.Number)
	before := c[:at].Head()
	kept := !folded && (before == nil || before.Checkpoint != "")
	switch {
	case folded && !retrains:
		return nil, fmt.Errorf("%s is in an old model, and the one before it is not kept any more", files[0].Name)
	case !kept && !retrains:
		return nil, fmt.Errorf("%s is in model %s, and the one before it is not kept any more", files[0].Name, first.Name())
	case !kept:
		for _, l := range trained {
			changed = changed.Apply([]Link{c.revised(l.withBytes().without(names...), files[0].Name+" was left out")})
		}
		return append(changed, out), nil
	case before == nil:
		out.Anew = true
		return append(changed, out), nil
	}
	for _, l := range slices.Backward(c[at:]) {
		if l.State == Trained || l.State == Training {
			changed = changed.Apply([]Link{l.released()})
		}
	}
	return append(changed, out), nil
}

// Retry lets a file that is aside be trained. If the publishing gate holds it back, this overrules the gate for its period.
func (c Chain) Retry(name string) ([]Link, error) {
	l, at := c.with(name)
	switch {
	case l == nil:
		return nil, fmt.Errorf("%s is not set aside", name)
	case l.State != Aside:
		return nil, fmt.Errorf("%s is not set aside: it is %s", name, l.State)
	case l.Files[at].HeldBack != "":
		l.Files = slices.Clone(l.Files)
		together := l.live() // as they were held back
		periods := l.Periods()
		own := byName(periods[slices.IndexFunc(periods, func(p []File) bool { return slices.Contains(p, l.Files[at]) })])
		for i, f := range l.Files {
			if f.HeldBack != "" && (together || own[bare(f.Name)].Name != "") {
				l.Files[i].State = Released
			}
		}
		return []Link{*l}, nil
	}
	return []Link{l.without(name)}, nil
}

// RetryAll lets all files that were set aside after a job be trained: not those that were left out, or there
// before files were followed. The gate checks them again.
func (c Chain) RetryAll() (changed []Link) {
	for _, l := range c {
		if l.Cause.In(Early, Failed, RolledBack) && len(l.Files)+len(l.Digests) > 0 {
			changed = append(changed, l.released())
		}
	}
	return changed
}

// FindAll is Find, and also takes the name of a folder for its files.
func (c Chain) FindAll(name string, seen []File) ([]File, error) {
	f, err := c.Find(name, seen)
	if err == nil {
		return []File{f}, nil
	}
	folder := "/" + strings.Trim(bare(name), "/") + "/"
	var found []File
	known := map[string]bool{}
	for _, f := range slices.Concat(seen, slices.Concat(c.files()...)) {
		if has := bare(f.Name); !known[has] && strings.Contains("/"+has, folder) {
			known[has] = true
			found = append(found, f)
		}
	}
	if len(periods(found)) != 1 { // a slip must not take out the whole table
		return nil, err
	}
	return found, nil
}

// Find is the file that somebody means: by its whole name, or by the end of it where that is enough.
func (c Chain) Find(name string, seen []File) (File, error) {
	var like []File
	for _, files := range append([][]File{seen}, c.files()...) {
		for _, f := range files {
			has, wanted := bare(f.Name), bare(name)
			if has == wanted {
				return f, nil
			}
			known := slices.ContainsFunc(like, func(l File) bool { return bare(l.Name) == has })
			if !known && (strings.HasSuffix(has, "/"+wanted) || strings.HasSuffix(f.Name, "/"+name) || strings.HasSuffix(wanted, "/"+has)) {
				like = append(like, f)
			}
		}
	}
	switch len(like) {
	case 0:
		return File{}, fmt.Errorf("there is no file %s", name)
	case 1:
		return like[0], nil
	}
	return File{}, fmt.Errorf("%s may be %s or %s: write more of its name", name, bare(like[0].Name), bare(like[1].Name))
}

func (c Chain) files() (all [][]File) {
	for _, l := range c {
		all = append(all, l.Files)
	}
	return all
}
