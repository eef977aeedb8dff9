package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// apply accepts the spec if it can, and rolls out the accepted job. After a refused edit that is the earlier job, which
// therefore still gets its certificates and workers.
func (p *pass) apply(ctx context.Context) error {
	ctx, stop := p.whileCurrent(ctx)
	defer stop()
	r, refusal := p.accept(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if refusal == nil {
		p.setCondition(conditionAccepted, true, "Accepted", "")
	} else if passes(refusal) {
		p.setCondition(conditionAccepted, false, reasonDeferred, p.explain(refusal))
	} else {
		p.setCondition(conditionAccepted, false, "Refused", p.explain(refusal))
		if p.job == nil {
			p.enter(phaseInvalid, p.explain(refusal))
		}
	}
	// No object changes before the status says for which job.
	if err := p.save(ctx); err != nil {
		return err
	}
	p.unapplied, p.unserved = nil, p.serve(ctx)
	if p.status.StartTime != nil && !p.status.ClusterRemoved && p.status.Phase != phaseFailed {
		p.unapplied = p.rollOut(ctx, r)
	} else {
		p.status.AppliedGeneration = p.status.AcceptedGeneration
	}
	if refusal == nil && p.unapplied == nil && p.unserved == nil {
		p.backoff, p.nextApply = 0, p.Now().Add(applyEvery)
	} else {
		p.backoff = min(max(2*p.backoff, 2*lookEvery), applyEvery)
		p.nextApply = p.Now().Add(p.backoff)
	}
	return context.Cause(ctx)
}

var errAfterTraining = errors.New("the operator trains the edited job when this one has ended")

// passes reports whether what keeps a spec from being accepted needs no person.
func passes(err error) bool {
	var api apierrors.APIStatus
	if errors.As(err, &api) {
		return api.Status().Code >= http.StatusInternalServerError || apierrors.IsTooManyRequests(err)
	}
	return errors.Is(err, errAfterTraining) || errors.Is(err, launch.ErrUnreachable) || errors.Is(err, context.DeadlineExceeded)
}

func (p *pass) edited() bool { return p.generation != p.status.AcceptedGeneration }

// accept makes the resource's spec the accepted job, once it has passed all checks. It returns their result, if it has one.
func (p *pass) accept(ctx context.Context) (r *launch.Rollout, err error) {
	s := &p.status
	image := s.DefaultImage // an upgrade of the operator must not change the version halfway through a training
	if s.StartTime == nil || p.job.Launch.Follow {
		image = p.defaultImage()
	}
	text, err := p.completed(ctx, image)
	if err != nil || !p.edited() && !p.due() && (text == s.Accepted || s.ended()) {
		return nil, err
	}
	j, err := p.read(text)
	if err != nil {
		return nil, err
	}
	anew := p.startsOver(j)
	if anew {
		image = p.defaultImage()
		if text, err = p.completed(ctx, image); err != nil {
			return nil, err
		}
		if j, err = p.read(text); err != nil {
			return nil, err
		}
	}
	if err := p.checkServers(ctx, j); err != nil {
		return nil, err
	}
	if anew {
		err = p.makeWay(ctx, j)
	} else if s.StartTime != nil {
		err = p.checkEdit(j)
	}
	if err != nil {
		return nil, err
	}
	if over := s.ClusterRemoved && (s.Phase == phaseComplete || p.overdue(j)); anew || !over {
		if r, err = p.check(ctx, j); err != nil {
			return nil, err
		}
		if notices := r.Job.Idle(j.Launch.TrainRows); len(notices) > 0 {
			p.record(warning, "Notice", strings.Join(notices, "\n"))
		}
		if anew {
			*s = status{Conditions: s.Conditions, Serving: s.Serving, Guesses: s.Guesses}
		}
		p.begin(j, r)
	}
	if j.Launch.Serve != nil {
		s.Serving = cmp.Or(s.Serving, &serving{})
		p.nextAsk = time.Time{}
		p.setCondition(conditionServing, false, "Starting", "the spec is being applied")
	}
	p.job, s.Accepted, s.AcceptedGeneration, s.Restarts, s.DefaultImage = j, text, p.generation, 0, image
	return r, nil
}

// begin sets the status for a job that is about to be rolled out.
func (p *pass) begin(j *request.Job, r *launch.Rollout) {
	s := &p.status
	if s.StartTime == nil && j.Launch.Suspend && r.Plan.First() {
		p.enter(phaseSuspended, "no pods are created until spec.launch.suspend is false")
		return
	}
	if s.StartTime == nil || s.ended() && !s.ClusterRemoved || p.job.Launch.Suspend && !j.Launch.Suspend {
		s.StartTime = new(metav1.NewTime(p.Now()))
	}
	s.Formed, s.ClusterRemoved, p.cleared = s.Formed && !s.ClusterRemoved, false, false
	s.Layout = request.LayoutCluster
	if r.Options.OnePod {
		s.Layout = request.LayoutPod
	}
	p.enter(phaseStarting, "the spec is being applied")
}

// check has the cluster, a trial pod and a follower's coordinators judge a job. The last of them take it over if they agree.
func (p *pass) check(ctx context.Context, j *request.Job) (*launch.Rollout, error) {
	var unsaved error
	tell := func(line string) {
		p.status.Warnings = []string{line}
		unsaved = p.save(ctx)
	}
	// A deadline may remove any cluster.
	r, err := j.Prepare(ctx, p.cluster, launch.Request{Dial: p.Dial, Watches: true, Removes: true, Tell: tell})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(p.cluster.Try(ctx, r), unsaved); err != nil {
		return nil, err
	}
	// Coordinators that are silent, or have never begun to follow, may be what the edit repairs. They hear of it after the rollout.
	if j != p.job && r.Followed && !r.Plan.Upgrades() && (p.job == nil || p.status.Formed) {
		if err := p.handOver(ctx, j); refused(err) {
			return nil, err
		}
	}
	return r, nil
}

// handOver gives a follower its settings, which apply from the next file on.
func (p *pass) handOver(ctx context.Context, j *request.Job) error {
	return p.cluster.Reach(ctx, p.name, p.Dial, func(control control.API) error {
		_, err := control.Follow(ctx, &proto.FollowRequest{Begin: j.Followed})
		return err
	})
}

// rollOut brings the accepted job into the cluster. r is nil unless the job has just been checked.
func (p *pass) rollOut(ctx context.Context, r *launch.Rollout) (err error) {
	if end := p.deadline(p.job); !end.IsZero() && !p.status.ended() {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, end.Sub(p.Now()))
		defer cancel()
	}
	if r == nil {
		if r, err = p.check(ctx, p.job); err != nil {
			return err
		}
	}
	if p.job.Launch.Suspend && r.Plan.Upgrades() { // the upgrade would wait for the end of a follower's file
		if err := p.setWorkers(ctx); err != nil {
			return err
		}
	}
	var unsaved error
	tell := func(line string) {
		if !r.Plan.Upgrades() {
			p.record(warning, "Restarting", line)
			return
		}
		p.enter(phaseUpgrading, line)
		unsaved = p.save(ctx)
	}
	if err := p.cluster.RollOut(ctx, r, podsTimeout, func(launch.Change) {}, tell); err != nil || unsaved != nil {
		return errors.Join(err, unsaved)
	}
	if made := r.Certificates.Make; len(made) > 0 {
		p.record(normal, "CertificatesIssued", strings.Join(made, ", "))
	}
	if err := p.setWorkers(ctx); err != nil {
		return err
	}
	if r.Followed && p.status.AppliedGeneration != p.status.AcceptedGeneration {
		if err := p.handOver(ctx, p.job); err != nil {
			return fmt.Errorf("give the follower its settings: %w", err)
		}
	}
	p.status.AppliedGeneration = p.status.AcceptedGeneration
	return nil
}

// setWorkers suspends, resumes and scales the workers, which a rollout leaves as they are.
func (p *pass) setWorkers(ctx context.Context) error {
	s, err := p.cluster.State(ctx, p.name)
	if err != nil || s.Over() {
		return err
	}
	// An idle follower has none, and gets the right number with its next file.
	if n := p.job.Spec.Cluster.Workers; !s.OnePod && slices.ContainsFunc(s.Components, func(c launch.Component) bool { return c.Name == "worker" && c.Want > 0 && c.Want != n }) {
		if err := p.cluster.Scale(ctx, p.name, n); err != nil {
			return err
		}
	}
	switch {
	case queued(p.job.Launch) || p.job.Launch.Suspend == s.Suspended:
		return nil
	case s.Suspended:
		return p.cluster.Suspend(ctx, p.name, false)
	}
	p.checkpoint(ctx)
	return p.cluster.Suspend(ctx, p.name, true)
}

// checkpoint tries to make one before the workers stop. Without it, the servers' volumes or an earlier checkpoint serve.
func (p *pass) checkpoint(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := p.cluster.Reach(ctx, p.name, p.Dial, func(control control.API) error {
		_, location, err := launch.Checkpoint(ctx, control)
		if location != "" {
			p.record(normal, "Checkpointed", location)
		}
		return err
	})
	if err != nil {
		p.record(warning, "NoCheckpoint", p.explain(err))
	}
}
