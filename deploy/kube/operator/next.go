package operator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // the image has no files of time zones

	"github.com/robfig/cron/v3"

	"github.com/fathom-train/fathom/deploy/kube/request"
)

// A resource stands for one model store. Each training that it asks for gets a new cluster, and publishes the next version.

// nextTime returns the first time of a schedule after another time, or the zero time without a schedule.
func nextTime(schedule string, after time.Time) (time.Time, error) {
	if schedule == "" {
		return time.Time{}, nil
	}
	// The parser panics on a time zone that nothing follows.
	if !strings.Contains(schedule, " ") && !strings.HasPrefix(schedule, "@") {
		schedule += " "
	}
	parsed, err := cron.ParseStandard(schedule)
	if err == nil && parsed.Next(after.UTC()).IsZero() {
		err = errors.New("there is no such day")
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("spec.launch.schedule %q: %w; want minute, hour, day, month and weekday, such as 0 3 * * *", schedule, err)
	}
	return parsed.Next(after.UTC()), nil
}

// nextTraining is when the schedule has the job trained again, once it has ended; the zero time: never.
func (p *pass) nextTraining() time.Time {
	if p.job == nil || p.status.StartTime == nil || p.job.Launch.Suspend || p.status.Reason == reasonOtherJob {
		return time.Time{}
	}
	next, _ := nextTime(p.job.Launch.Schedule, p.status.StartTime.Time) // read has checked it
	return next
}

func (p *pass) due() bool {
	next := p.nextTraining()
	return p.status.ended() && !next.IsZero() && !p.Now().Before(next)
}

// startsOver reports whether a job takes the place of the accepted one, whose cluster has nothing left to lose.
func (p *pass) startsOver(j *request.Job) bool {
	s := &p.status
	switch {
	case s.StartTime == nil:
		return false
	case p.edited() && (s.Reason == reasonJobFailed || s.Reason == reasonCannotStart):
		return true
	case p.job.Launch.Publish == "" || p.job.Launch.Follow || j.Launch.Follow || s.Reason == reasonOtherJob:
		return false
	case p.due() && j.Launch.Schedule != "" && !j.Launch.Suspend:
		return true
	case s.Phase == phaseComplete && j.Launch.ForcePublish && !p.job.Launch.ForcePublish: // to go back on purpose
		return true
	}
	return (s.ended() || s.Layout == request.LayoutPod && !s.Formed) && len(p.trainsOtherwise(j)) > 0
}

// makeWay clears the cluster for the next version, once a trial pod has accepted that.
func (p *pass) makeWay(ctx context.Context, j *request.Job) error {
	request, err := j.Render(p.resource.GetNamespace())
	if err != nil {
		return err
	}
	if err := p.cluster.TryAnew(ctx, request); err != nil {
		return err
	}
	return p.clear(ctx)
}

// clear removes the cluster of the accepted job with its volumes, and returns when it is gone.
func (p *pass) clear(ctx context.Context) error {
	p.status.ClusterRemoved = p.status.ended()
	ctx, cancel := context.WithTimeoutCause(ctx, podsTimeout, fmt.Errorf("the pods of the previous training have not ended within %s", podsTimeout))
	defer cancel()
	for tick := time.Tick(time.Second); ; {
		if done, err := p.cluster.DeleteOwned(ctx, p.name, true, true); done || err != nil {
			return err
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
