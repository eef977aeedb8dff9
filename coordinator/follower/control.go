package follower

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
)

// ErrNoFollower answers a request about a follower that the cluster does not have.
var ErrNoFollower = status.Error(codes.NotFound, "the cluster follows no files: fathom run JOB --follow does")

// Following reports what the cluster follows.
func (m *Manager) Following() (*proto.Follower, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.follower == nil {
		return nil, ErrNoFollower
	}
	return m.follower.tell(), nil
}

// Follow begins to follow files, corrects what became of some, or stops.
func (m *Manager) Follow(ctx context.Context, r *proto.FollowRequest) (told *proto.Follower, err error) {
	if r.GetCatchUp() {
		err = m.beginCatchingUp(ctx, r.GetBegin())
	} else if r.GetBegin() != nil {
		err = m.beginFollowing(ctx, r.GetBegin())
	}
	if err != nil {
		return nil, err
	}
	if r.GetStop() {
		return m.stopFollowing(ctx)
	}
	for more := true; more; {
		if told, more, err = m.correctFollower(ctx, r); err != nil {
			return nil, err
		}
	}
	if r.GetBackTo() > 0 || len(r.GetLeaveOut())+len(r.GetRetry()) > 0 {
		if err := m.saveList(ctx); err != nil {
			return nil, status.Errorf(codes.FailedPrecondition, "the cluster has noted the correction, and no model is published until it is also stored beside the models: %v", err)
		}
		m.retellHistory(ctx, told)
	}
	return told, nil
}

// stopFollowing lets the cluster forget its follower. The list beside the models stays, for whoever follows again.
func (m *Manager) stopFollowing(ctx context.Context) (told *proto.Follower, err error) {
	if err := m.saveList(ctx); err != nil { // one that cannot publish must still be able to stop
		m.Log.Warn("the list of files beside the models is not up to date", "error", err)
	}
	m.listing.Lock()
	defer m.listing.Unlock()
	err = m.commit(ctx, func(Jobs) (*Write, error) {
		if m.follower == nil {
			return nil, ErrNoFollower
		}
		told = m.follower.tell()
		return &Write{Ops: []store.Op{store.DeleteAll(m.keys.follow())}, Apply: func() {
			m.setFollower(nil)
			clear(m.parts)
		}}, nil
	})
	return told, err
}

// linksAtOnce is how many links one write changes when all files that are aside are tried again.
const linksAtOnce = 50

// correctFollower does what a request says; more: not all of it yet.
func (m *Manager) correctFollower(ctx context.Context, r *proto.FollowRequest) (told *proto.Follower, more bool, err error) {
	err = m.commit(ctx, func(jobs Jobs) (*Write, error) {
		f := m.follower
		if f == nil {
			return nil, ErrNoFollower
		}
		told = f.tell()
		if f.aside != nil {
			return nil, status.Error(codes.FailedPrecondition, f.aside.Error())
		}
		changed, err := f.correct(r)
		if err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		if more = len(changed) > linksAtOnce && r.GetBackTo() == 0 && len(r.GetLeaveOut()) == 0 && slices.Equal(r.GetRetry(), []string{"*"}); more {
			changed = changed[:linksAtOnce]
		}
		w := m.setLinks(f, changed)
		if w == nil {
			return nil, nil
		}
		// A job that began with what is corrected would come to nothing.
		if was := f.chain.Active(); was != nil && f.chain.Apply(changed).Active() == nil {
			if e := jobs.Numbered(was.JobNumber); e.underWay() {
				w = jobs.Cancel(e.Number).and(w)
			}
		}
		return w.and(&Write{Apply: func() { told = f.tell() }}), nil
	})
	return told, more, err
}

// retrainedWord is what retry takes in place of a file, to leave the changes of a table to the next retrained model, however it scores.
const retrainedWord = "retrained"

// correct returns the links that a request changes.
func (f *follower) correct(r *proto.FollowRequest) ([]chain.Link, error) {
	all := f.chain
	var changed chain.Chain
	change := func(links []chain.Link, err error) error {
		all, changed = all.Apply(links), changed.Apply(links)
		return err
	}
	if to := r.GetBackTo(); to > 0 {
		if err := change(all.BackTo(to)); err != nil {
			return nil, err
		}
	}
	for _, name := range r.GetLeaveOut() {
		files, err := all.FindAll(name, f.arrivals.settled)
		if err == nil {
			err = change(all.LeaveOut(f.retrains(all), files...))
		}
		if err != nil {
			return nil, err
		}
	}
	for _, name := range r.GetRetry() {
		var files []chain.File
		var err error
		switch name {
		case "*":
			err = change(all.RetryAll(), nil)
		case retrainedWord:
			err = change(all.AcceptRetrained())
		default:
			files, err = all.FindAll(name, nil)
		}
		for i := 0; i < len(files) && err == nil; i++ {
			err = change(all.Retry(files[i].Name))
		}
		if err != nil {
			return nil, err
		}
	}
	head := all.Head()
	if head != nil && slices.ContainsFunc(f.chain.Unkept(f.record.Keep), func(l chain.Link) bool { return l.Number == head.Number }) {
		return nil, fmt.Errorf("model %s is not kept any more", head.Name())
	}
	return changed, nil
}

// What is told of a follower: the newest links, those with files aside, and the first files of each.
const linksTold, filesTold = 100, 100

// tell is the follower for people.
func (f *follower) tell() *proto.Follower {
	told := &proto.Follower{Models: f.record.Models, Trouble: string(f.trouble), CaughtUp: f.caughtUp(), History: f.history.Days}
	if f.aside != nil {
		told.Trouble = f.aside.Error()
		return told
	}
	told.Name = f.job.Metadata.Name
	told.Waiting = tellFiles(nil, slices.Concat(f.backlog.queued, f.plan().With(chain.Update, chain.Review)))
	head := f.chain.Head()
	for _, link := range slices.Backward(f.chain) {
		files := tellFiles(&link, link.Files)
		switch {
		case link.Cause == chain.Early && head != nil: // nobody has to do anything about it
			link.State = chain.Again
		case link.State == chain.Trained:
			told.Files += uint64(link.Count())
		case link.State != chain.Training:
			told.Aside += uint64(len(link.Files) - link.CountOf(chain.Unusual, chain.Unfinished))
		}
		if len(link.Files) == 0 && link.State != chain.Trained || len(told.Links) >= linksTold && link.CountOf(chain.HeldBack, chain.Failed) == 0 || len(told.Links) == 2*linksTold {
			continue
		}
		one := &proto.FollowLink{Number: link.Number, State: link.State, Why: link.Why, Job: link.Job, StateHash: link.Hash,
			Count: uint64(link.Count()), Files: files, Contest: link.Comparison, Note: f.noteOf(link)}
		if len(one.Files) == 0 { // clients call a link by its first file
			one.Files = []*proto.FollowedFile{{Name: "(an old file)"}}
		}
		if fresh := link.Fresh; fresh.Pending() && fresh.JobNumber > 0 {
			one.Retraining = fresh.Job
		} else if fresh != nil {
			one.NotRetrained = fresh.Why
		}
		if link.Hash != "" && (link.State != chain.Trained || link.Number <= f.published) {
			one.Model = link.Name()
		}
		if link.Number == f.integrity.noticed && link.State == chain.Trained {
			one.Why = f.integrity.notice
		}
		told.Links = append(told.Links, one)
	}
	slices.Reverse(told.Links)
	if head != nil && head.Number == f.published {
		told.Newest = head.Name()
	}
	return told
}

func tellFiles(of *chain.Link, files []chain.File) (told []*proto.FollowedFile) {
	for _, file := range files[:min(len(files), filesTold)] {
		one := &proto.FollowedFile{Name: file.Name, Bytes: uint64(file.Size), Late: file.Late, Standing: string(of.StateOf(file))}
		if file.State != chain.Released {
			one.HeldBack = file.HeldBack
		}
		told = append(told, one)
	}
	return told
}
