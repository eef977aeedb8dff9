package chain

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
)

// digest stands for a file of an old link: keyBytes of the hash of its name, and the rest of that of its state.
type digest [10]byte

const keyBytes = 8

func keyOf(name string) [keyBytes]byte {
	sum := sha256.Sum256([]byte(bare(name)))
	return [keyBytes]byte(sum[:])
}

func digestOf(f File) digest {
	key := keyOf(f.Name)
	state := sha256.Sum256(fmt.Appendf(nil, "%d %s", f.Size, f.Version))
	return digest(append(key[:], state[:]...))
}

func (d digest) key() [keyBytes]byte { return [keyBytes]byte(d[:]) }

func (l *Link) digests() []digest {
	all := make([]digest, len(l.Digests)/len(digest{}))
	for i := range all {
		all[i] = digest(l.Digests[i*len(digest{}):])
	}
	return all
}

// keepDigests returns how many it has dropped.
func (l *Link) keepDigests(keep func(digest) bool) (dropped int) {
	all := l.digests()
	l.Digests = nil
	for _, d := range all {
		if keep(d) {
			l.Digests = append(l.Digests, d[:]...)
		} else {
			dropped++
		}
	}
	return dropped
}

// Count is the number of the link's files, also of those whose names are not kept.
func (l *Link) Count() int { return len(l.Files) + len(l.Digests)/len(digest{}) + l.Forgotten }

// linkedFile is a file as the chain has recorded it, with its link. The link is nil if the chain lacks the file.
type linkedFile struct {
	link *Link
	file File
}

func (p linkedFile) trained() bool { return p.link != nil && p.link.State == Trained }

// locate looks each file up in the chain. A merged file is in no link, and counts as part of the first model.
func (c Chain) locate(seen []File) []linkedFile {
	type folded struct {
		link   *Link
		digest digest
	}
	named := map[string]linkedFile{}
	digested := map[[keyBytes]byte]folded{}
	var first, head *Link
	for i := range c {
		l := &c[i]
		for _, f := range l.Files {
			named[bare(f.Name)] = linkedFile{l, f}
		}
		for _, d := range l.digests() {
			digested[d.key()] = folded{l, d}
		}
		if l.State == Trained {
			first = cmp.Or(first, l)
			head = l
		}
	}
	all := make([]linkedFile, len(seen))
	for i, f := range seen {
		if k, ok := named[bare(f.Name)]; ok {
			all[i] = k
		} else if k, ok := digested[keyOf(f.Name)]; ok {
			all[i].link = k.link
			if k.digest == digestOf(f) {
				all[i].file = f
			}
		} else if head != nil && first.Number <= f.Merged && f.Merged <= head.Number {
			all[i] = linkedFile{first, f}
		}
	}
	return all
}

const (
	// digestsMax bounds those that are folded into one link.
	digestsMax = 2000
	// goneMax is how many files of old links are remembered although they are gone, in case that they come back.
	goneMax = 10_000
	// foldMax is how many links one Fold removes, and changeMax how many others it changes. Both fit into one write.
	foldMax, changeMax = 20, 2
)

// Fold bounds the chain. It returns the next links to change and to remove, or none when it is done. present are all files that
// are there. Behind the newest keep models, it forgets the files of servers and those aside that are gone. Behind the newest whole links, it
// replaces names by digests, and folds each link without a model into the next one.
func (c Chain) Fold(present []File, keep, whole int) (changed, removed []Link) {
	there := map[[keyBytes]byte]bool{}
	for _, f := range present {
		there[keyOf(f.Name)] = true
	}
	old := max(0, len(c)-whole)
	settled := c.settled(keep)
	// A folder that seems empty may only be out of reach.
	reachable := slices.ContainsFunc(c[old:].locate(present), linkedFile.trained)
	gone := 0
	for i, l := range slices.Backward(c) {
		if l.Number > settled || l.State != Trained && l.State != Aside || len(changed) == changeMax {
			continue
		}
		replaced := l.Table && l.State == Aside && l.Hash == "" && reachable
		l.Files = slices.DeleteFunc(slices.Clone(l.Files), func(f File) bool { return (replaced || isServed(f) && l.Hash != "") && !there[keyOf(f.Name)] })
		dropped := len(c[i].Files) - len(l.Files)
		dropped += l.keepDigests(func(d digest) bool {
			if there[d.key()] || !reachable {
				return true
			}
			gone++
			return gone <= goneMax && l.Day == 0 // events that come back count once anyway
		})
		if l.State == Trained {
			l.Forgotten += dropped
		}
		if i < old && l.State == Trained {
			l.digestFiles()
		}
		if dropped > 0 || len(l.Files) < len(c[i].Files) {
			changed = append(changed, l)
		}
	}
	if len(changed) > 0 {
		return changed, nil
	}
	return c[:old].join()
}

func (l *Link) digestFiles() {
	for _, f := range l.Files {
		d := digestOf(f)
		l.Digests = append(slices.Clip(l.Digests), d[:]...)
	}
	l.Files = nil
}

// join removes links that have left nothing but digests. These go to the next model, which has their files too. The first link
// and the first model stay.
func (c Chain) join() (changed, removed []Link) {
	first := slices.IndexFunc(c, func(l Link) bool { return l.State == Trained })
	var into *Link
	for i, l := range slices.Backward(c) {
		retrained := l.Fresh != nil && (l.Fresh.JobNumber > 0 || l.Fresh.Checkpoint != "")
		spent := i > 0 && i != first && !l.Anew && !retrained && l.Checkpoint == "" && len(l.Files) == 0 && (l.Hash != "" || l.JobNumber == 0)
		switch {
		case len(removed) == foldMax:
			return changed, removed
		case spent && l.State == Aside && len(l.Digests) == 0:
			removed = append(removed, l)
		case l.State != Trained:
		case spent && into != nil && len(into.Digests)+len(l.Digests) <= digestsMax*len(digest{}):
			into.Digests = slices.Concat(into.Digests, l.Digests)
			into.Forgotten += l.Forgotten
			changed = []Link{*into}
			removed = append(removed, l)
		case changed != nil:
			return changed, removed
		default:
			into = &l
		}
	}
	return changed, removed
}

// Without returns the chain after some links were removed.
func (c Chain) Without(removed []Link) Chain {
	return slices.DeleteFunc(slices.Clone(c), func(l Link) bool {
		return slices.ContainsFunc(removed, func(gone Link) bool { return gone.Number == l.Number })
	})
}
