package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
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
	// Tell, if set, is told what Try waits for.
	Tell func(string)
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

	newKeys bool // see planNewKeys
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
	if r.Unanswered, err = c.ReviveWorkers(ctx, name, o.Standing || o.Follow != nil, r.Plan, r.Dial); err != nil || r.Plan.First() {
		return r, err
	}
	return r, c.planNewKeys(ctx, r)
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
	onePod, err := c.inOnePod(ctx, name)
	if err != nil {
		return err
	}
	switch {
	case onePod:
		c.checkpointPod(ctx, r, tell)
		r.Plan.failed = nil // the next pod knows nothing of the failure
	case r.newKeys:
		tell(fmt.Sprintf("the secret %s has changed, so the pods of job %s are restarted", r.Options.EnvSecret, name))
		if err := c.restartWithNewKeys(ctx, name, timeout); err != nil {
			return err
		}
	}
	if err := c.Retry(ctx, r.Job, r.Plan, r.Dial, func(failure string) {
		tell(fmt.Sprintf("job %s is submitted again after this failure: %s", name, failure))
	}); err != nil {
		return err
	}
	if r.Plan.Upgrades() && !onePod {
		return c.Upgrade(ctx, r.Plan, Upgrade{Job: name, Follows: r.Options.Follow != nil, Timeout: timeout, Dial: r.Dial, Tell: tell}, report)
	}
	if err := c.Apply(ctx, r.Plan, report); err != nil || r.Plan.First() {
		return err
	}
	return c.unstickApplied(ctx, name, timeout)
}

// checkpointMax bounds the wait for the checkpoint of a small job.
const checkpointMax = time.Minute

// checkpointPod saves what a job in one pod has trained, if that pod is about to be replaced.
func (c *Cluster) checkpointPod(ctx context.Context, r *Rollout, tell func(string)) {
	if !slices.ContainsFunc(r.Plan.Changes, func(ch Change) bool { return ch.resource == jobs && ch.Action == Replaced }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkpointMax)
	defer cancel()
	err := c.Reach(ctx, r.Job.Metadata.Name, r.Dial, func(control control.API) error {
		_, _, err := Checkpoint(ctx, control)
		return err
	})
	if err != nil && !errors.Is(err, ErrNoCoordinator) && !r.newKeys {
		tell(fmt.Sprintf("the new pod continues from an earlier checkpoint, because none could be made now: %v", err))
	}
}
