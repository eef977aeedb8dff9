package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"time"

	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

// fileRefused is logged, and is a notice of the job.
const fileRefused = "the job the coordinator was started with differs from the submitted job of the same name, which is kept: give it another name to train it"

// submitted is the key of the fileDigest that a job was submitted with at startup.
func (k keys) submitted(name string) string { return k.cluster + "/submitted-file/" + name }

// fileDigest covers all settings, also those that do not change the model, except the number of processes.
func fileDigest(j *job.Job) []byte {
	spec := j.Spec
	spec.Cluster.Workers, spec.Cluster.PS = 0, 0
	sum := sha256.Sum256(encode(spec))
	return sum[:]
}

// insist begins what the coordinator was started with, and tries again while it leads: a bucket may
// answer later. Until then, whoever asks for the job or the follower is told the reason.
func (l *leader) insist(ctx context.Context, failure string, try func() error) {
	told := ""
	for {
		err := try()
		if ctx.Err() != nil || errors.As(err, new(*storeError)) {
			return
		}
		if err != nil && !bucket.Passing(err, false) {
			err = errors.New(status.Convert(err).Message())
		}
		l.mu.Lock()
		l.refusal = err
		l.mu.Unlock()
		if err == nil {
			return
		}
		if err.Error() != told {
			told = err.Error()
			l.log.Error(failure, "error", err)
		}
		select {
		case <-time.After(follower.TroublePause):
		case <-l.done:
			return
		}
	}
}

// followInitial follows the job file that the coordinator was started with.
func (s *Service) followInitial(ctx context.Context, l *leader) {
	l.insist(ctx, "what the coordinator was started with is not followed", func() error {
		tried, err := l.follower.ApplyFile(ctx, s.store, s.cfg.Follow)
		if tried {
			s.cfg.Identity.Acted(proto.Followers_Follow_FullMethodName, "", "", "what the coordinator was started with", err)
		}
		return err
	})
}

// submitInitial submits the job the coordinator was started with, once: a job
// that has ended is not run again, unless an outage has ended it.
func (s *Service) submitInitial(ctx context.Context, l *leader) {
	l.insist(ctx, "the job the coordinator was started with is not submitted", func() error {
		j, err := job.FromJSON(s.cfg.Submit)
		if err != nil {
			return err
		}
		known, err := l.newest(j.Metadata.Name)
		if err != nil {
			return err
		}
		if known != nil {
			last, err := s.store.Get(ctx, s.keys.submitted(j.Metadata.Name))
			if err != nil && !errors.Is(err, store.ErrNotFound) {
				return err
			}
			if !job.SameModel(known, j.AsSubmitted(known)) || err == nil && !bytes.Equal(last.Value, fileDigest(j)) {
				l.mu.Lock()
				l.outdated = l.find(j.Metadata.Name)
				l.mu.Unlock()
				s.log.Warn(fileRefused, "job", j.Metadata.Name)
			}
			return nil
		}
		err = l.submitInitial(ctx, j)
		s.cfg.Identity.Acted(proto.Control_Submit_FullMethodName, j.Metadata.Name, "", "the job the coordinator was started with", err)
		return err
	})
}

// submitInitial submits a job that this store does not know, and that an earlier store may have known.
func (l *leader) submitInitial(ctx context.Context, j *job.Job) error {
	digest := store.Put(l.keys.submitted(j.Metadata.Name), fileDigest(j))
	if err := l.publication.Prepare(ctx, j); err != nil {
		return err
	}
	if needs, _ := j.LacksCheckpointDir(); needs != "" {
		j.Spec.Checkpoint.Dir = cmp.Or(l.cfg.CheckpointDir, l.cfg.LocalDir)
	}
	a, err := l.admit(ctx, j, "")
	if err != nil {
		return err
	}
	a.resumes = true
	a.Keep, a.Initial = l.cfg.CheckpointDir != "", true
	return l.commit(ctx, func(now time.Time) (*write, error) {
		if e := l.find(j.Metadata.Name); e != nil && e != l.unfinished {
			return nil, nil // somebody has submitted it meanwhile
		}
		w, err := l.submit(a, now)
		if err == nil {
			w.ops = append(w.ops, digest)
		}
		return w, err
	})
}

// newest is the job of the name that was submitted last; nil: it has yet to be submitted.
func (l *leader) newest(name string) (*job.Job, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.find(name)
	if e == nil || e.spec == nil || e == l.unfinished {
		return nil, nil
	}
	return job.FromJSON(e.spec)
}
