package follower

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/unicode15"
	"github.com/fathom-train/fathom/ps/bucket"
)

// beginFollowing lets the cluster follow the files of a job, or continue with another job file.
func (m *Manager) beginFollowing(ctx context.Context, r *proto.FollowJob) error {
	if m.Storage == nil {
		return status.Error(codes.FailedPrecondition, "this coordinator cannot follow files")
	}
	f, err := newFollower(r)
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	m.listing.Lock()
	defer m.listing.Unlock()
	m.mu.Lock()
	old := m.follower
	if old != nil {
		f.chain = old.chain
	}
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	switch {
	case old == nil:
		err = m.adopt(ctx, f, r.GetSkipPresent())
	case old.aside != nil:
		return status.Errorf(codes.FailedPrecondition, "the cluster follows files already, and this coordinator cannot continue with it: %v", old.aside)
	case old.job.Metadata.Name != f.job.Metadata.Name:
		return status.Errorf(codes.AlreadyExists, "the cluster follows the files of %s already: fathom follow stop ends that", old.job.Metadata.Name)
	case old.line().Label != f.line().Label:
		return status.Errorf(codes.InvalidArgument, "the cluster's follower publishes to %s, and cannot change its label: a challenger needs a cluster of its own", old.record.Models)
	default:
		f.record.Adopted = old.record.Adopted
		if f.record.Models != old.record.Models {
			err = m.checkMove(ctx, f.record.Models)
		}
	}
	if err == nil && f.job.Spec.From == nil && f.chain.Inherits() {
		err = fmt.Errorf("the next model at %s is to continue from one that was there before: add --from with that same place", f.record.Models)
	}
	if bucket.Passing(err, false) {
		return err
	}
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if old == nil {
		if err := m.storeChain(ctx, f.chain); err != nil {
			return err
		}
	}
	return m.commit(ctx, func(Jobs) (*Write, error) {
		if old != nil && old.job.Spec.Cluster.Shards == f.job.Spec.Cluster.Shards {
			f.record.Shards = old.record.Shards // the file says nothing new about them
		}
		f.run.firstLink = f.chain.Open()
		if old != nil {
			f.chain, f.record.Edited, f.run = old.chain, old.record.Edited, old.run
			if n := len(f.chain); n > 0 && !bytes.Equal(old.job.JSON(), f.job.JSON()) {
				f.record.Edited = f.chain[n-1].Number
			}
		}
		ops := []store.Op{store.Put(m.keys.followJob(), encode(f.record)), store.Put(m.keys.followed(), nil)}
		return &Write{Ops: ops, Apply: func() {
			m.setFollower(f)
			m.begun.Store(true)
			m.Log.Info("files are followed", "job", f.job.Metadata.Name, "models", f.record.Models)
			if head := f.chain.Head(); old == nil && head != nil {
				m.Log.Info("the follower continues from the list of files beside its models", "model", head.Name(), "hash", head.Hash)
			}
		}}, nil
	})
}

// newFollower checks what is to be followed.
func newFollower(r *proto.FollowJob) (*follower, error) {
	f := &follower{record: record{File: r.GetFile(), Text: string(r.GetText()), Sets: slices.Clone(r.GetSets()), Models: r.GetModels(), Keep: int(r.GetKeep())}}
	f.record.Keep = cmp.Or(f.record.Keep, keepDefault)
	if err := f.decode(encode(f.record)); err != nil {
		return nil, err
	}
	switch spec := f.job.Spec; {
	case spec.Data.Format == job.FormatSynthetic:
		return nil, errors.New("spec.data.format: generated data have no files that could be followed")
	case len(spec.Train.Seeds) > 0:
		return nil, errors.New("spec.train.seeds: one model continues from day to day: give one seed")
	case f.record.Keep > ModelsMax:
		return nil, fmt.Errorf("%d models are too many to keep, at most %d are", f.record.Keep, ModelsMax)
	}
	if err := stored.CheckLocation(f.record.Models); err != nil {
		return nil, err
	}
	first := chain.Link{Number: 1, Files: []chain.File{{Name: f.job.Spec.Data.Train[0]}}}
	if _, err := f.jobOf(&first, nil, "", named{}); err != nil { // its name is longer
		return nil, err
	}
	second := chain.Link{Number: 2, Files: first.Files, Steady: true}
	if _, err := f.jobOf(&second, &first, f.record.Models, named{}); err != nil {
		return nil, fmt.Errorf("the job is valid for the first files, but not as an update with later ones: %w", err)
	}
	return f, nil
}

// checkMove refuses to take a chain to a place that has the models of another one.
func (m *Manager) checkMove(ctx context.Context, models string) error {
	list, err := readList(ctx, models)
	if err != nil || list != nil && list.Cluster == m.Identity {
		return err
	}
	last, err := m.Storage.Last(ctx, models)
	if err == nil && (list != nil || last > 0) {
		return fmt.Errorf("%s has models that this cluster has not published: name an empty place, or run fathom follow stop first to continue from those", models)
	}
	return err
}

// storeChain writes the links of a follower that begins, one by one. They count only once the follower's job is stored, too.
func (m *Manager) storeChain(ctx context.Context, links chain.Chain) error {
	err := m.commit(ctx, func(Jobs) (*Write, error) { // of an attempt that was interrupted
		return &Write{Ops: []store.Op{store.DeleteAll(m.keys.followLink())}, Apply: func() {}}, nil
	})
	for i := 0; i < len(links) && err == nil; i++ {
		err = m.commit(ctx, func(Jobs) (*Write, error) { return m.putLinks(links[i : i+1]), nil })
	}
	return err
}

// fileDigest identifies a job file together with its flags.
func fileDigest(r *proto.FollowJob) [sha256.Size]byte {
	quoted := fmt.Sprintf("%q %q %q %d", r.GetText(), r.GetSets(), r.GetModels(), r.GetKeep())
	return sha256.Sum256([]byte(unicode15.Escape(quoted)))
}

// ApplyFile follows the job file that the coordinator was started with, if that is new or has changed, and reports
// whether it has tried to. An unchanged file does not undo what people have made of the follower since.
func (m *Manager) ApplyFile(ctx context.Context, s store.Store, r *proto.FollowJob) (tried bool, err error) {
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.AwaitsFile = false
	}()
	digest := fileDigest(r)
	last, err := s.Get(ctx, m.keys.jobFile())
	if err != nil && !errors.Is(err, store.ErrNotFound) || bytes.Equal(last.Value, digest[:]) {
		return false, err
	}
	_, err = s.Get(ctx, m.keys.followed())
	first := errors.Is(err, store.ErrNotFound)
	if err != nil && !first {
		return false, err
	}
	if tried = !m.begun.Load(); tried { // else a request has brought a newer file
		if _, _, follows := m.Backlog(); !follows && !first {
			return false, errors.New("the follower was stopped, and a job file does not start it again: use fathom submit --follow or fathom launch --follow")
		}
		if err := m.beginFollowing(ctx, r); err != nil {
			return true, err
		}
		if last.Value != nil {
			m.Log.Info("the job file has changed, and applies from the next job on", "file", r.GetFile())
		}
	}
	return tried, m.commit(ctx, func(Jobs) (*Write, error) {
		return &Write{Ops: []store.Op{store.Put(m.keys.jobFile(), digest[:])}, Apply: func() {}}, nil
	})
}
