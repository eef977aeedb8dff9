package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// changeable are the fields of a job that another launch may change: how many
// processes there are, on which the model does not depend.
var changeable = []string{"spec.cluster.workers", "spec.cluster.ps"}

// CheckChange refuses to launch a job over one of its name that is another, and
// to take servers away that hold shards. left is how many servers each pool will
// have.
func (c *Cluster) CheckChange(ctx context.Context, j *job.Job, left map[string]int, dial Dialer) error {
	spec, servers, err := c.Launched(ctx, j.Metadata.Name)
	if err != nil || spec == nil {
		return err
	}
	config, err := c.jobConfig(ctx, j.Metadata.Name)
	if err != nil {
		return err
	}
	if _, follows := config[manifest.FollowedFile]; follows {
		return &Failure{Input: true, Text: fmt.Sprintf("cluster %s was launched to follow files: add --follow, or give the job another name", j.Metadata.Name)}
	}
	onePod, err := c.inOnePod(ctx, j.Metadata.Name)
	if err != nil {
		return err
	}
	if before, err := job.FromJSON(spec); err == nil && onePod { // a cluster may continue from the pod's checkpoints
		before.Spec.Cluster, before.Spec.Auto = j.Spec.Cluster, j.Spec.Auto
		before.Spec.Checkpoint.EveryMinutes = j.Spec.Checkpoint.EveryMinutes
		spec = before.JSON()
	}
	if err := sameJob(spec, j); err != nil {
		return err
	}
	return c.checkServers(ctx, j, servers, left, dial)
}

// CheckFollowed is CheckChange for a job whose files are followed, which may change: the next file is trained
// on as it says then. It returns what differs, and whether there is something of the name already.
func (c *Cluster) CheckFollowed(ctx context.Context, j *job.Job, left map[string]int, dial Dialer) (changed []job.Difference, there bool, err error) {
	spec, servers, err := c.Launched(ctx, j.Metadata.Name)
	if err != nil || spec == nil {
		return nil, false, err
	}
	before, err := job.FromJSON(spec)
	if err != nil {
		return nil, true, fmt.Errorf("the job that %s was launched with: %w", j.Metadata.Name, err)
	}
	return job.Differences(before, j), true, c.checkServers(ctx, j, servers, left, dial)
}

// checkServers refuses to take servers away that hold shards.
func (c *Cluster) checkServers(ctx context.Context, j *job.Job, servers, left map[string]int, dial Dialer) error {
	fewer := false
	for pool, n := range servers {
		fewer = fewer || n > left[pool]
	}
	if !fewer {
		return nil
	}
	err := c.Reach(ctx, j.Metadata.Name, dial, func(control control.API) error {
		return mayGo(ctx, control, j.Metadata.Name, left)
	})
	if err != nil && !errors.As(err, new(*Failure)) {
		return fmt.Errorf("fewer servers are wanted, and no coordinator could be asked whether the others still hold shards: %w", err)
	}
	return err
}

// Unchangeable lists the differences that a job cannot have once it has begun, unless it follows files.
func Unchangeable(before, now *job.Job) []job.Difference {
	return slices.DeleteFunc(job.Differences(before, now), func(d job.Difference) bool {
		return slices.Contains(changeable, d.Path) || d.Path == "spec.cluster.outage_minutes"
	})
}

// sameJob is an error when a job cannot become of the one that was launched
// under its name, in JSON. It names every field.
func sameJob(launched []byte, j *job.Job) error {
	name := j.Metadata.Name
	const remedy = "give the new one another name (--set metadata.name=NAME), or delete the old one with all it has trained first (fathom delete --purge %s)"
	before, err := job.FromJSON(launched)
	if err != nil {
		return &Failure{Input: true, Text: fmt.Sprintf("the job that %s was launched with cannot be read by this version of fathom: %v\n"+remedy, name, err, name)}
	}
	changed := Unchangeable(before, j)
	if len(changed) == 0 {
		return nil
	}
	text := fmt.Sprintf("job %s was launched as another job, and what a job trains cannot change:", name)
	for _, d := range changed {
		text += "\n" + d.String()
	}
	return &Failure{Input: true, Text: fmt.Sprintf("%s\n"+remedy+"; only %s can change", text, name, strings.Join(changeable, " and "))}
}

// mayGo is an error while servers of a job hold shards that are not among those
// that each pool is left with.
func mayGo(ctx context.Context, c control.API, job string, left map[string]int) error {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	var faults []string
	for _, n := range nodes {
		set := job + "-ps"
		if n.GetPool() != "" {
			set += "-" + n.GetPool()
		}
		number, err := strconv.Atoi(strings.TrimPrefix(n.GetNode(), set+"-"))
		if n.GetRole() != "ps" || err != nil || number < left[n.GetPool()] || n.GetReplicas() == 0 {
			continue
		}
		faults = append(faults, fmt.Sprintf("server %s still holds %d shards: fathom node drain %s, and launch again when fathom nodes shows none", n.GetNode(), n.GetReplicas(), n.GetNode()))
	}
	if len(faults) > 0 {
		return &Failure{Input: true, Text: strings.Join(faults, "\n")}
	}
	return nil
}

// ReviveWorkers plans a new Job for workers whose old one is over while there is
// something to train: Kubernetes counts a Job as complete, or as failed, for good.
// unknown is why the coordinators could not say whether there is; the plan stays then.
func (c *Cluster) ReviveWorkers(ctx context.Context, job string, standing bool, plan *Plan, dial Dialer) (unknown, err error) {
	s, err := c.State(ctx, job)
	switch {
	case errors.Is(err, ErrRefused): // nothing was launched yet
		return nil, nil
	case err != nil:
		return nil, err
	case !s.Over() && (standing || !s.Ready && !slices.ContainsFunc(s.pods, func(p pod) bool { return p.Status.Phase == "Failed" })):
		return nil, nil
	case standing:
		plan.ReplaceWorkers("its pods have ended, and the cluster takes further jobs")
		return nil, nil
	}
	trains := false
	err = c.Reach(ctx, job, dial, func(api control.API) error {
		s, err := api.Status(ctx, job)
		if control.Retryable(s) {
			plan.failed = s
		}
		trains = err == nil && !control.Ended(s.GetPhase()) || status.Code(err) == codes.NotFound
		return err
	})
	// A job that has just failed still has its workers, or Kubernetes has yet to notice their end.
	if plan.failed == nil && !s.Over() {
		return nil, nil
	}
	if trains || plan.failed != nil {
		plan.ReplaceWorkers("its pods have ended, and the training has not")
		return nil, nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return err, nil
}

// Retry submits a job again if ReviveWorkers has found that it failed through no fault of its input. It must come
// before the plan is applied, because new workers would end with the failed job.
func (c *Cluster) Retry(ctx context.Context, j *job.Job, plan *Plan, dial Dialer, tell func(failure string)) error {
	if plan.failed == nil {
		return nil
	}
	before, err := job.FromJSON(plan.failed.GetSpec())
	if err != nil {
		return fmt.Errorf("the job that has failed: %w", err)
	}
	tell(plan.failed.GetError())
	again := *j
	again.Spec.Checkpoint = before.Spec.Checkpoint // the coordinator has added what --publish needs
	return c.Reach(ctx, j.Metadata.Name, dial, func(control control.API) error {
		_, err := control.Submit(ctx, again.JSON())
		return err
	})
}
