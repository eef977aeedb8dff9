package coordinator

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

const (
	specBytesMax = 1 << 20
	// pendingMax bounds the jobs that wait.
	pendingMax = 100
	// finishedMax and finishedBytesMax bound the finished jobs that are kept;
	// the oldest are removed first.
	finishedMax      = 1000
	finishedBytesMax = 64 << 20
	// removeMax bounds how many are removed by one write.
	removeMax = 24
	// watchInterval is the time between two messages of Watch. A new phase is told at once.
	watchInterval = 200 * time.Millisecond
)

// controlService serves the command line.
type controlService struct {
	proto.UnimplementedControlServer
	proto.UnimplementedFollowersServer
	proto.UnimplementedShardsServer
	service *Service
}

// look calls f while the leader's mu is held.
func (c *controlService) look(ctx context.Context, f func(*leader) error) (*leader, error) {
	l, err := c.service.leading(ctx)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l, f(l)
}

// lookAt is look at a job; the newest one if the name is empty.
func (c *controlService) lookAt(ctx context.Context, name string, f func(*leader, *entry) error) (l *leader, e *entry, err error) {
	l, err = c.look(ctx, func(l *leader) error {
		if e, err = l.get(ctx, name); err != nil {
			return err
		}
		return f(l, e)
	})
	return l, e, err
}

// Submit stores a job.
func (c *controlService) Submit(ctx context.Context, r *proto.SubmitRequest) (*proto.SubmitReply, error) {
	l, err := c.service.leading(ctx)
	if err != nil {
		return nil, err
	}
	if size := len(r.GetSpec()) + len(r.GetJobFile()); size > specBytesMax {
		return nil, status.Errorf(codes.InvalidArgument, "the spec has %d bytes, at most %d are accepted", size, specBytesMax)
	}
	j, err := job.FromJSON(r.GetSpec())
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	a, err := l.admitRequested(ctx, j, r)
	if err != nil {
		return nil, status.Error(refusalCode(err), err.Error())
	}
	reply := &proto.SubmitReply{Job: a.job.Metadata.Name, Publish: a.Publish}
	err = l.commit(ctx, func(now time.Time) (*write, error) {
		if slices.ContainsFunc(l.entries, a.storedAs) {
			return nil, nil // the answer to an earlier attempt was lost
		}
		if err := l.checkName(callerOf(ctx), j.Metadata.Name); err != nil {
			return nil, err
		}
		if err := l.checkOnlyCopy(j.Metadata.Name); err != nil && a.Keep {
			return nil, err
		}
		a.resumes = a.source == nil && l.find(j.Metadata.Name).interrupted()
		w, err := l.submit(a, now)
		if err == nil {
			reply.Warnings = l.warnings(w.of, a.job, now)
		}
		return w, err
	})
	if err != nil {
		return nil, c.service.failure(ctx, err)
	}
	return reply, nil
}

// admitRequested is admit with what else a request asks for.
func (l *leader) admitRequested(ctx context.Context, j *job.Job, r *proto.SubmitRequest) (*admission, error) {
	confined := l.confinementOf(callerOf(ctx))
	if err := confined.check(j, r); err != nil {
		return nil, err
	}
	asked := submission{Publish: r.GetPublish(), Trial: r.GetTrial(), Owner: callerOf(ctx).Name, Allowlist: confined.allowlist()}
	ctx = bucket.Confine(ctx, asked.Allowlist)
	var err error
	if asked.Open, err = openSizesOf(r.GetSpec()); err != nil {
		return nil, err
	}
	l.mu.Lock()
	j = l.sized(j, asked.Open, time.Now())
	l.mu.Unlock()
	if asked.Publish != "" {
		if l.cfg.Storage == nil {
			return nil, errors.New("this coordinator cannot publish models")
		}
		asked.Written = follower.Written(j)
		asked.PublishOptions = follower.PublishOptions{JobFile: r.GetJobFile(), Keep: int(r.GetKeepModels()), Force: r.GetForcePublish()}
		p := follower.Publication{Models: asked.Publish, Log: l.log}
		if err := p.Prepare(ctx, j); err != nil {
			return nil, err
		}
	}
	usual := l.cfg.CheckpointDir
	if asked.Keep = r.GetKeep(); asked.Keep {
		usual = cmp.Or(usual, l.cfg.LocalDir)
		if j.Spec.Checkpoint.Dir = cmp.Or(j.Spec.Checkpoint.Dir, usual); j.Spec.Checkpoint.Dir == "" {
			return nil, fmt.Errorf("the next job would destroy this job's model, because %w", errNoCheckpointDir)
		}
	}
	asked.Expires = usual != "" && cmp.Or(j.Spec.Checkpoint.Dir, usual) == usual
	a, err := l.admit(ctx, j, r.GetRestore())
	if err != nil {
		return nil, err
	}
	a.run = r.GetRun()
	a.submission = asked
	if a.before != nil {
		a.Source = a.before.origin.Location
	}
	return a, nil
}

// admission is a job that can be submitted, and what it goes on from.
type admission struct {
	submission
	job    *job.Job
	spec   []byte
	source *manifestSource // of the same job; nil: none
	before *predecessor    // with other data; nil: none
	run    uint64          // drawn by the client; 0: not
	// resumes: it may have been trained in part, before an outage or by a cluster whose store is lost.
	resumes bool
	// snapshot has the files that a follower has chosen; nil: a worker lists them.
	snapshot []byte
}

// storedAs reports whether the entry was made of this very submission.
func (a *admission) storedAs(e *entry) bool {
	return a.run != 0 && e.run == a.run && e.name == a.job.Metadata.Name
}

// admit checks what can be known of a job before it begins. restore is the checkpoint that it goes on
// from with the same data; empty: none.
func (l *leader) admit(ctx context.Context, j *job.Job, restore string) (a *admission, err error) {
	j.Spec.Checkpoint.Dir = cmp.Or(j.Spec.Checkpoint.Dir, l.cfg.CheckpointDir)
	a = &admission{job: j}
	switch {
	case restore != "":
		if a.source, err = readSource(ctx, j, restore); err != nil {
			return nil, fmt.Errorf("restore %s: %w", restore, err)
		}
		a.job = a.source.job
	case j.Spec.From != nil:
		if a.before, err = l.readPredecessor(ctx, j); err != nil {
			return nil, fmt.Errorf("spec.from: %s: %w", j.Spec.From.Model, err)
		}
		a.job = a.before.job
	}
	if _, err := newLayout(a.job); err != nil {
		return nil, err
	}
	if setting, otherwise := a.job.LacksCheckpointDir(); setting != "" {
		return nil, fmt.Errorf("%s: %w%s", setting, errNoCheckpointDir, otherwise)
	}
	if a.spec = a.job.JSON(); len(a.spec) > specBytesMax {
		return nil, fmt.Errorf("the spec with its defaults has %d bytes, at most %d are accepted", len(a.spec), specBytesMax)
	}
	if dir := a.job.Spec.Checkpoint.Dir; dir != "" {
		if err := stored.CheckLocation(dir); err != nil {
			return nil, fmt.Errorf("spec.checkpoint.dir: %w", err)
		}
	}
	return a, nil
}

func (l *leader) submit(a *admission, now time.Time) (*write, error) {
	j := a.job
	pending := 0
	for _, e := range l.entries {
		if !e.ended() && e.name == j.Metadata.Name {
			if e.aside != nil {
				return nil, status.Errorf(codes.AlreadyExists, "job %s %s", e.name, e.asideDetail())
			}
			return nil, status.Errorf(codes.AlreadyExists, "%s is %s: wait for its end, or %s", e.called(), phaseName(e.phase()), otherName)
		}
		if e.phase() == proto.Phase_PHASE_PENDING {
			pending++
		}
	}
	if pending >= pendingMax {
		return nil, status.Errorf(codes.ResourceExhausted, "%d jobs are waiting already", pending)
	}
	var random [8]byte
	rand.Read(random[:])
	e := &entry{number: 1, name: j.Metadata.Name, run: cmp.Or(a.run, binary.LittleEndian.Uint64(random[:])), spec: a.spec, submitted: a.submission}
	if n := len(l.entries); n > 0 {
		e.number = l.entries[n-1].number + 1
	}
	e.position = &position{EnteredNano: now.UnixNano(), status: &proto.JobStatus{
		Job: e.name, Phase: proto.Phase_PHASE_PENDING, Epochs: uint64(j.Spec.Train.Epochs),
		CreatedUnixNano: now.UnixNano(), SpecDigest: j.Digest()}}
	e.snapshot = a.snapshot
	if a.source != nil {
		e.position, e.record = positionFrom(a.source, j, now), a.source.search
		e.snapshot = a.source.snapshot
	}
	if a.before != nil {
		a.before.goOn(e.position)
	}
	e.position.Resumes = a.resumes && j.Spec.Checkpoint.Dir != ""
	positionOps, stored, err := l.positionOps(e, e.position)
	if err != nil {
		return nil, err
	}
	removed, ops := l.removeOldest()
	ops = append(append(ops, l.specOp(e, a.spec)), positionOps...)
	if e.record != nil {
		ops = append(ops, store.Put(l.keys.search(e.number), e.record.encode()))
	}
	if e.snapshot != nil {
		ops = append(ops, store.Put(l.keys.files(e.number), e.snapshot))
	}
	return &write{of: e, ops: ops, apply: func() {
		stored()
		l.entries = append(slices.DeleteFunc(slices.Clone(l.entries), func(old *entry) bool { return removed[old] }), e)
		l.log.Info("job is submitted", "job", e.name, "run", fmt.Sprintf("%016x", e.run))
	}}, nil
}

// removeOldest chooses the finished jobs that are over the limits.
func (l *leader) removeOldest() (map[*entry]bool, []store.Op) {
	finished, size := 0, 0
	for _, e := range l.entries {
		if e.ended() {
			finished++
			size += e.bytes()
		}
	}
	removed := make(map[*entry]bool)
	var ops []store.Op
	for _, e := range l.entries {
		if finished < finishedMax && size <= finishedBytesMax || len(removed) == removeMax {
			break
		}
		// The last run's groups are still hosted by its record, and files are deleted by theirs.
		if !e.over() || e.unpublished() || l.cfg.KeepJobs > 0 && e.occupies() || l.hosted() != nil && l.hosted().entry == e {
			continue
		}
		removed[e] = true
		ops = append(ops, store.DeleteAll(l.keys.job(e.number)))
		finished--
		size -= e.bytes()
	}
	return removed, ops
}

// List returns all jobs, newest first, without their specs.
func (c *controlService) List(ctx context.Context, _ *proto.ListRequest) (*proto.ListReply, error) {
	reply := new(proto.ListReply)
	_, err := c.look(ctx, func(l *leader) error {
		now := time.Now()
		for _, e := range slices.Backward(l.entries) {
			reply.Jobs = append(reply.Jobs, shownTo(ctx, e.submitted.Owner, l.status(e, now, false)))
		}
		return nil
	})
	return reply, err
}

// Status returns one job.
func (c *controlService) Status(ctx context.Context, r *proto.StatusRequest) (*proto.JobStatus, error) {
	var s *proto.JobStatus
	look := time.Tick(tick)
	for {
		_, _, err := c.lookAt(ctx, r.GetJob(), func(l *leader, e *entry) error {
			if now := time.Now(); l.informed(e, now) {
				s = l.statusFor(ctx, e, now, true)
			}
			return nil
		})
		if err != nil || s != nil {
			return s, err
		}
		select {
		case <-look:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// get is named with an error for the command line.
func (l *leader) get(ctx context.Context, name string) (*entry, error) {
	e := l.named(callerOf(ctx), name)
	switch {
	case len(l.entries) == 0 && l.refusal != nil:
		return nil, status.Errorf(refusalCode(l.refusal), "the job cannot start: %v", l.refusal)
	case e == nil && name == "":
		return nil, status.Error(codes.NotFound, "there is no job yet")
	case e == nil:
		return nil, status.Errorf(codes.NotFound, "there is no job %q", name)
	}
	return e, nil
}

// Watch sends a job's status on every change.
func (c *controlService) Watch(r *proto.StatusRequest, stream grpc.ServerStreamingServer[proto.JobStatus]) error {
	l, e, err := c.lookAt(stream.Context(), r.GetJob(), func(*leader, *entry) error { return nil })
	if err != nil {
		return err
	}
	look := time.Tick(watchInterval)
	var last *proto.JobStatus
	for {
		now := time.Now()
		l.mu.Lock()
		informed := l.informed(e, now)
		s := l.statusFor(stream.Context(), e, now, true)
		ended := e.over()
		moved := l.moved
		l.mu.Unlock()
		if informed && !pb.Equal(s, last) {
			if err := stream.Send(s); err != nil {
				return err
			}
			last = s
		}
		if ended {
			return nil
		}
		select {
		case <-look:
		case <-moved:
		case <-stream.Context().Done():
			return stream.Context().Err()
		case <-l.done:
			return c.service.refuse(stream.Context())
		}
	}
}

// change has the leader decide and store what a request asks for.
func (s *Service) change(ctx context.Context, decide func(*leader, time.Time) (*write, error)) (*leader, error) {
	l, err := s.leading(ctx)
	if err != nil {
		return nil, err
	}
	return l, s.failure(ctx, l.commit(ctx, func(now time.Time) (*write, error) { return decide(l, now) }))
}

// Cancel ends a job; one that has ended stays as it is.
func (c *controlService) Cancel(ctx context.Context, r *proto.CancelRequest) (*proto.JobStatus, error) {
	var e *entry
	l, err := c.service.change(ctx, func(l *leader, now time.Time) (_ *write, err error) {
		if e, err = l.get(ctx, r.GetJob()); err != nil {
			return nil, err
		}
		if err := mayControl(ctx, e); err != nil || e.over() {
			return nil, err
		}
		return l.cancel(e, now, callerOf(ctx).Name), nil
	})
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.statusFor(ctx, e, time.Now(), true), nil
}

// cancel ends a job that has not ended.
func (l *leader) cancel(e *entry, now time.Time, by string) *write {
	if run := l.active(); run != nil && run.entry == e {
		return l.end(run, now, proto.Phase_PHASE_CANCELLED, func(p *position) { p.status.CancelledBy = by })
	}
	return l.setPosition(e, now, func(p *position) {
		p.status.Phase, p.status.EndedUnixNano = proto.Phase_PHASE_CANCELLED, now.UnixNano()
		p.status.CancelledBy = by
	})
}
