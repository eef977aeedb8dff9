package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/worker/report"
)

// tend looks at a job that has started, and does what its state calls for.
func (p *pass) tend(ctx context.Context) (err error) {
	s := &p.status
	s.Warnings = slices.DeleteFunc(s.Warnings, func(w string) bool { return !s.ended() || !superseded(w) })
	if p.unapplied != nil {
		s.Warnings = []string{"the spec is not fully applied, and the operator tries again: " + p.explain(p.unapplied)}
	}
	if !s.ClusterRemoved {
		if err := p.cluster.Adopt(ctx, p.name); err != nil {
			return err
		}
	}
	if restarted, err := p.retryWithNewKeys(ctx); restarted || err != nil {
		return err
	}
	var unseen error // must not hold up the deadline
	if s.watched() {
		unseen = p.watch(ctx)
	}
	switch {
	case s.Phase == phaseRecovering:
		return p.recover(ctx)
	case s.Phase == phaseComplete && s.Model != "" && !p.job.Launch.KeepCluster:
		s.ClusterRemoved = true
	case !s.ended() && p.overdue(p.job):
		p.checkpoint(ctx)
		p.fail(reasonDeadline, "the deadline has passed, so the pods are removed; the volumes stay, and raising spec.launch.deadline_minutes continues the job")
		s.ClusterRemoved = true
	}
	if !s.ClusterRemoved || p.cleared {
		return unseen
	}
	// The result is stored before the coordinators go, who alone know it.
	s.Warnings = slices.DeleteFunc(s.Warnings, func(w string) bool { return !superseded(w) })
	if err := p.save(ctx); err != nil {
		return err
	}
	purge := s.Phase == phaseComplete
	p.cleared, err = p.cluster.DeleteOwned(ctx, p.name, purge, purge || p.job.Launch.ReplaceLostNodes)
	return err
}

// superseded reports whether a warning says that the job's model is not the current one. It outlasts the coordinators.
func superseded(warning string) bool { return strings.HasPrefix(warning, report.Superseded) }

// waitsForKeys reports whether a corrected secret may repair a job.
func (p *pass) waitsForKeys() bool {
	s := &p.status
	return (s.Reason == reasonCannotStart || s.Reason == reasonJobFailed) && !s.ClusterRemoved && s.Restarts < restartsMax && p.job.Launch.EnvSecret != ""
}

// retryWithNewKeys has the next pass roll out a job that has failed before its secret changed.
func (p *pass) retryWithNewKeys(ctx context.Context) (bool, error) {
	if !p.waitsForKeys() {
		return false, nil
	}
	changed, err := p.cluster.KeysChanged(ctx, p.name, p.job.Launch.EnvSecret)
	if changed {
		p.status.Restarts++
		p.nextApply = time.Time{}
		p.enter(phaseStarting, "the job is restarted, because the secret "+p.job.Launch.EnvSecret+" has changed")
	}
	return changed, err
}

// deadline is the zero time for a job that has none, or is suspended.
func (p *pass) deadline(j *request.Job) time.Time {
	if j.Launch.DeadlineMinutes == 0 || j.Launch.Suspend {
		return time.Time{}
	}
	return p.status.StartTime.Add(time.Duration(j.Launch.DeadlineMinutes) * time.Minute)
}

func (p *pass) overdue(j *request.Job) bool {
	end := p.deadline(j)
	return !end.IsZero() && !p.Now().Before(end)
}

// restart has the next pass give new workers to a job whose workers have ended too early.
func (p *pass) restart(why string) {
	switch {
	case p.unapplied != nil: // an attempt is pending
	case p.status.Restarts >= restartsMax:
		p.fail(reasonRestarts, fmt.Sprintf("the job was restarted %d times; any edit tries again: %s", restartsMax, why))
	default:
		p.status.Restarts++
		p.nextApply = time.Time{}
		p.enter(phaseStarting, "the job is restarted: "+why)
	}
}

// timeLoss begins a recovery once a majority has been lost for as long as the job allows.
func (p *pass) timeLoss(lost bool) {
	patience := p.job.Launch.RecoverAfterMinutes
	if !lost || patience == 0 {
		p.lostSince = time.Time{}
		return
	}
	p.lostSince = cmp.Or(p.lostSince, p.Now())
	switch due := p.lostSince.Add(time.Duration(patience) * time.Minute); {
	case p.Now().Sub(p.lostSince) < 3*lookEvery: // it may only be an election
	case p.status.Restarts >= restartsMax:
		p.status.Warnings = append(p.status.Warnings, fmt.Sprintf("a majority is lost, but the job was restarted %d times already; any edit allows more", restartsMax))
	case p.Now().Before(due):
		p.status.Warnings = append(p.status.Warnings, "a majority is lost; unless it returns, the operator recovers the job at "+due.UTC().Format(time.RFC3339))
	default:
		p.status.Restarts++
		p.enter(phaseRecovering, "a majority is lost, so the volumes are replaced and the job continues from its newest checkpoint")
	}
}

// recover is not interrupted by an edit, because it holds the volume claims until it ends.
func (p *pass) recover(ctx context.Context) error {
	if err := p.save(ctx); err != nil {
		return err
	}
	if err := p.cluster.Recover(ctx, p.name, podsTimeout, func(string) {}); err != nil {
		return err
	}
	p.status.Formed, p.status.Warnings, p.lostSince = false, nil, time.Time{}
	p.enter(phaseStarting, "the job is recovered")
	return nil
}
