package launch

import (
	"context"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/deploy/manifest"
)

// Request is a job with its rendered objects, as fathom launch and the operator bring it into a cluster.
type Request struct {
	Job     *job.Job
	Options manifest.Options
	Objects []manifest.Object
	Dial    Dialer
	// Force takes over fields and objects that belong to others.
	Force bool
	// Watches and Removes say that the caller will later reach the coordinators, and delete the cluster. A missing
	// right is then reported before the training instead of after it.
	Watches, Removes bool
}

// Rollout is a request that has passed all checks.
type Rollout struct {
	Request
	Plan         *Plan
	Certificates *SecretsPlan
	// Followed says that a follower exists already, and Differences how its settings change.
	Followed    bool
	Differences []job.Difference
	// Unanswered is why no coordinator could say whether workers that have ended are still needed.
	Unanswered error
}

// Prepare checks a request against the cluster, and changes nothing.
func (c *Cluster) Prepare(ctx context.Context, request Request) (_ *Rollout, err error) {
	r := &Rollout{Request: request, Certificates: &SecretsPlan{}}
	name, o := r.Job.Metadata.Name, r.Options
	if err := c.Preflight(ctx, r.Objects, o.Issuer == "", r.Watches); err != nil {
		return nil, err
	}
	if r.Removes {
		if _, err := c.PlanDelete(ctx, name, true); err != nil {
			return nil, err
		}
	}
	if o.Follow != nil {
		r.Differences, r.Followed, err = c.CheckFollowed(ctx, r.Job, o.ServersByPool(r.Job), r.Dial)
	} else {
		err = c.CheckChange(ctx, r.Job, o.ServersByPool(r.Job), r.Dial)
	}
	if err != nil {
		return nil, err
	}
	if o.Issuer == "" {
		if r.Certificates, err = c.PlanSecrets(ctx, name, manifest.Secrets(name, o)); err != nil {
			return nil, err
		}
	}
	if r.Plan, err = c.Plan(ctx, name, r.Objects, r.Force); err != nil {
		return nil, err
	}
	r.Unanswered, err = c.ReviveWorkers(ctx, name, o.Standing || o.Follow != nil, r.Plan, r.Dial)
	return r, err
}

// RollOut changes the cluster: all at once, or in the order of an upgrade, each of whose waits the timeout bounds.
// report gets every object, and tell what else happens.
func (c *Cluster) RollOut(ctx context.Context, r *Rollout, timeout time.Duration, report func(Change), tell func(string)) error {
	name := r.Job.Metadata.Name
	if err := c.MakeSecrets(ctx, r.Certificates); err != nil {
		return err
	}
	for _, s := range r.Certificates.Make {
		report(Change{Object: "secret/" + s, Action: Created})
	}
	if err := c.Retry(ctx, r.Job, r.Plan, r.Dial, func(failure string) {
		tell(fmt.Sprintf("job %s is submitted again after this failure: %s", name, failure))
	}); err != nil {
		return err
	}
	if !r.Plan.Upgrades() {
		return c.Apply(ctx, r.Plan, report)
	}
	return c.Upgrade(ctx, r.Plan, Upgrade{Job: name, Follows: r.Options.Follow != nil, Timeout: timeout, Dial: r.Dial, Tell: tell}, report)
}
