package follower

import (
	"context"
	"maps"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/store"
)

// wholeLive replaces linksTold where kept models reach back days, so that a rollback to one of them fits into one write.
const wholeLive = 40

// wholeLinks is how many of the newest links keep the names of their files.
func (f *follower) wholeLinks(head *chain.Link) int {
	switch {
	case head.Day != 0:
		return wholeLive
	case f.retrainShare(head) > 0:
		return max(linksTold, f.chain.RecentLinks(f.updates(head).ExpireSeconds())+1)
	}
	return linksTold
}

// foldOldLinks bounds the chain, once for each model: old links lose the names of their files, and are then joined.
func (m *Manager) foldOldLinks(ctx context.Context, f *follower) (err error) {
	for more := true; more && err == nil; {
		err = m.commit(ctx, func(jobs Jobs) (*Write, error) {
			head := f.publishedSince(f.chain, f.folded)
			more = false
			if f != m.follower || head == nil {
				return nil, nil
			}
			changed, removed := f.chain.Fold(f.arrivals.all, f.record.Keep, f.wholeLinks(head))
			if len(changed)+len(removed) == 0 {
				f.folded = head.Number
				return m.deleteUnusedParts(f), nil
			}
			more = true
			names := map[string]bool{}
			for _, link := range removed {
				names[link.Job] = true
				names[f.freshName(&link)] = true
			}
			return m.changeLinks(f, changed, removed).and(jobs.Forget(names)), nil
		})
	}
	return err
}

// deleteUnusedParts is the write that deletes the parts of large links that have changed since, or nil. The next model has the rest.
func (m *Manager) deleteUnusedParts(f *follower) *Write {
	if len(m.parts) == 0 {
		return nil
	}
	used := m.putLinks(f.chain).parts
	unused := slices.DeleteFunc(slices.Sorted(maps.Keys(m.parts)), func(name string) bool { return used[name] != nil })
	var w *Write
	for _, name := range unused[:min(len(unused), store.OpsMax)] {
		w = (&Write{Ops: []store.Op{store.Delete(m.keys.followPart() + name)}, Apply: func() { delete(m.parts, name) }}).and(w)
	}
	return w
}
