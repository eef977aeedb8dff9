package launch

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// Running pods take up the new keys of a secret by themselves, but each node does so at another time, within about a
// minute. A job that wrong keys have stopped is therefore given new pods.

// KeysChanged reports whether a secret has changed since a coordinator of the job was started.
func (c *Cluster) KeysChanged(ctx context.Context, job, secret string) (bool, error) {
	if secret == "" {
		return false, nil
	}
	o, err := c.at(secrets).Get(ctx, secret, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, c.explain("look at secret/"+secret, err)
	}
	changed := o.GetCreationTimestamp().Time
	for _, fields := range o.GetManagedFields() {
		if fields.Time != nil && fields.Time.After(changed) {
			changed = fields.Time.Time
		}
	}
	all, err := list[pod](ctx, c, pods, job)
	return slices.ContainsFunc(all, func(p pod) bool {
		return p.coordinates() && p.ready() && changed.After(p.Metadata.CreationTimestamp.Time)
	}), err
}

// planNewKeys notes in a rollout whether its job was refused or has failed before its keys changed.
func (c *Cluster) planNewKeys(ctx context.Context, r *Rollout) error {
	name := r.Job.Metadata.Name
	if changed, err := c.KeysChanged(ctx, name, r.Options.EnvSecret); !changed {
		return err
	}
	// Coordinators that do not answer may still be starting, and then nothing has failed.
	_ = c.Reach(ctx, name, r.Dial, func(control control.API) (err error) {
		var s *proto.JobStatus
		if r.Options.Follow != nil {
			_, err = control.Following(ctx)
		} else if s, err = control.Status(ctx, name); s.GetPhase() == proto.Phase_PHASE_FAILED {
			r.Plan.failed = s
		}
		r.newKeys = r.Plan.failed != nil || status.Code(err) == codes.InvalidArgument
		return nil
	})
	if r.newKeys {
		r.Plan.ReplaceWorkers("the secret " + r.Options.EnvSecret + " has changed")
	}
	return context.Cause(ctx)
}

// restartWithNewKeys takes the workers away, and replaces the servers and then the coordinators, who may start the job at once.
func (c *Cluster) restartWithNewKeys(ctx context.Context, job string, timeout time.Duration) error {
	workers, err := list[set](ctx, c, jobs, job)
	if err != nil {
		return err
	}
	for _, w := range workers {
		if err := c.removeAndWait(ctx, jobs, w.Metadata.Name); err != nil {
			return c.explain("stop the workers", err)
		}
	}
	for _, component := range []string{"ps", "coordinator"} {
		if err := c.endPods(ctx, job, timeout, func(p pod) bool { return p.component() == component }, func(string) {}); err != nil {
			return err
		}
	}
	return c.wait(ctx, job, timeout, func(s State) (bool, error) {
		return readyOf(s.pods, "coordinator") > 0, nil
	})
}
