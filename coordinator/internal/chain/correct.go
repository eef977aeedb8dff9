package chain

import (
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
		return nil, fmt.Errorf("the chain has no model %s", name(number))
	case c[i].Checkpoint == "":
		return nil, fmt.Errorf("model %s is not kept any more", name(number))
	}
	var changed []Link
	for _, l := range c[i+1:] {
		switch l.State {
		case Training:
			changed = append(changed, l.released())
		case Trained:
			l.State, l.Why = Aside, "model "+l.Name()+" was given up"
			changed = append(changed, l)
		}
	}
	return changed, nil
}

// leftOut is the Why of a link that LeaveOut makes.
const leftOut = "left out"

// LeaveOut sets a file aside for good. If a model has it, the chain goes back to the one before, and
// the other files since then are as new.
func (c Chain) LeaveOut(f File) ([]Link, error) {
	l, at := c.with(f.Name)
	out := Link{Number: c.next(), State: Aside, Files: []File{f}, Why: leftOut}
	switch {
	case l == nil && c.places([]File{f})[0].trained():
		return nil, fmt.Errorf("%s is in an old model, and the one before it is not kept any more", f.Name)
	case l == nil:
		return []Link{out}, nil
	case l.State == Aside || l.State == Again:
		out.Files = slices.Clone(l.Files[at : at+1])
		out.Files[0].HeldBack = ""
		return []Link{l.without(f.Name), out}, nil
	}
	out.Files = l.Files[at : at+1]
	var changed []Link
	if active := c.Active(); active != nil {
		changed = append(changed, active.released())
	}
	if l.State == Training {
		return append(changed, out), nil
	}
	for i := range slices.Backward(c) {
		switch {
		case c[i].State != Trained:
		case c[i].Number >= l.Number:
			changed = append(changed, c[i].released())
		case c[i].Checkpoint == "":
			return nil, fmt.Errorf("%s is in model %s, and the one before it is not kept any more", f.Name, l.Name())
		default:
			return append(changed, out), nil
		}
	}
	out.Anew = true
	return []Link{out}, nil
}

// Retry lets a file that is aside be trained. If the publishing gate holds it back, this overrules the gate.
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
		for i := range l.Files {
			l.Files[i].Released = l.Files[i].Released || i == at || together
		}
		return []Link{*l}, nil
	}
	return []Link{l.without(name)}, nil
}

// RetryAll lets all files that were set aside after a job be trained: not those that were left out, or there
// before files were followed. The gate checks them again.
func (c Chain) RetryAll() (changed []Link) {
	for _, l := range c {
		if l.State == Aside && len(l.Files)+len(l.Digests) > 0 && l.Job != "" {
			changed = append(changed, l.released())
		}
	}
	return changed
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
