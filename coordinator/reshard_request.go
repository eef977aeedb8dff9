package coordinator

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Reshard stores that a job is to have another number of shards.
func (c *controlService) Reshard(ctx context.Context, r *proto.ReshardRequest) (*proto.JobStatus, error) {
	var e *entry
	l, err := c.service.change(ctx, func(l *leader, now time.Time) (_ *write, err error) {
		if e, err = l.toReshard(ctx, r.GetJob()); err != nil {
			return nil, err
		}
		if err := mayControl(ctx, e); err != nil {
			return nil, err
		}
		return l.requestShards(e, int(r.GetShards()), now)
	})
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.statusFor(ctx, e, time.Now(), false), nil
}

// toReshard finds a job by its name. That of a follower stands for its newest job.
func (l *leader) toReshard(ctx context.Context, name string) (*entry, error) {
	for _, e := range slices.Backward(l.entries) {
		if l.follows(e) && name == l.follower.Name() {
			return e, nil
		}
	}
	return l.get(ctx, name)
}

// follows reports whether a job is one of those that the follower begins.
func (l *leader) follows(e *entry) bool {
	name := l.follower.Name()
	return name != "" && strings.HasPrefix(e.name, name+"-")
}

// requestShards is the write that wants so many shards, or with 0 those that suit the cluster.
func (l *leader) requestShards(e *entry, to int, now time.Time) (*write, error) {
	refuse := func(format string, a ...any) (*write, error) {
		return nil, status.Errorf(codes.FailedPrecondition, format, a...)
	}
	switch {
	case e.aside != nil:
		return refuse("job %s %s", e.name, e.asideDetail())
	case e.ended() && !l.follows(e):
		return refuse("job %s is %s: only a job that has not ended can be resharded", e.name, phaseName(e.phase()))
	}
	j, err := job.FromJSON(e.spec)
	if err != nil {
		return nil, err
	}
	has, r := j.Spec.Cluster.Shards, l.run
	if r != nil && r.entry != e {
		r = nil
	}
	f := footprint{replicas: j.Spec.Cluster.Replicas, servers: max(1, l.servers(nil, now))}
	if r != nil {
		f = l.footprint(r, now)
	}
	if to == 0 {
		to = max(has, job.ShardsFor(f.servers, int64(f.rows)))
	}
	s := e.position.status.GetResharding()
	forming := !e.ended() && e.reshardingIs(proto.Resharding_STATE_FORMING)
	switch {
	case (forming || !e.ended() && e.reshardingIs(proto.Resharding_STATE_WANTED)) && int(s.GetTo()) == to:
		return nil, nil
	case forming:
		return refuse("job %s is changing to %d shards: ask again when that is done", e.name, s.GetTo())
	case to == has && !j.ShardsOpen():
		return l.want(e, &proto.Resharding{State: proto.Resharding_STATE_DONE, From: uint32(has), To: uint32(to)}, now), nil
	case j.Spec.Checkpoint.Dir == "":
		return refuse("the new shards start from a checkpoint, and %v", errNoCheckpointDir)
	}
	if _, err := e.withShards(to); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "job %s cannot have %d shards: %v", e.name, to, err)
	}
	if err := l.fits(f, to, now); err != nil {
		return refuse("%v", err)
	}
	return l.want(e, &proto.Resharding{From: uint32(has), To: uint32(to)}, now), nil
}

// want is the write that makes a resharding the job's newest. The later jobs of a follower have that many shards, too.
func (l *leader) want(e *entry, s *proto.Resharding, now time.Time) *write {
	w := l.setPosition(e, now, func(p *position) { p.status.Resharding = s })
	if l.follows(e) {
		w = w.and(imported(l.follower.SetShards(int(s.GetTo()))))
	}
	return w.then(func() {
		if r := l.active(); r != nil && r.entry == e {
			r.reshard.floor, r.reshard.failures = nil, 0
		}
		l.log.Info("the job is to be resharded", "job", e.name, "from", s.GetFrom(), "to", s.GetTo(), "why", s.GetWhy())
	})
}
