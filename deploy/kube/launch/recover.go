package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// holdFinalizer keeps a deleted claim, and with it the successor of its pod, until all old pods
// are gone. Otherwise new and old members of etcd would meet.
const holdFinalizer = "fathom.dev/recover"

// recovering are the permissions that a recovery takes.
var recovering = []permission{{verb: "delete", resource: "pods"}, {verb: "patch", resource: "pods", sub: "status"},
	{verb: "list", resource: claims.Resource}, {verb: "patch", resource: claims.Resource}, {verb: "delete", resource: claims.Resource}}

// ShardsLed reports whether every shard that the servers hold has a leader.
func ShardsLed(ctx context.Context, c control.API) (bool, error) {
	groups, err := c.Groups(ctx, "")
	if code := status.Code(err); code == codes.NotFound || code == codes.FailedPrecondition {
		return true, nil // they hold none
	}
	return !slices.ContainsFunc(groups.GetShards(), func(s *proto.ShardRoute) bool { return s.GetLeader() == "" }), err
}

// Recover deletes the volumes of a job's etcd and servers, and has all its pods made again. The
// coordinators then find an empty cluster, and continue from the newest checkpoint. It can be
// repeated after an interruption at any point.
func (c *Cluster) Recover(ctx context.Context, job string, timeout time.Duration, report func(string)) error {
	if missing, err := c.lacks(ctx, recovering); err != nil {
		return err
	} else if len(missing) > 0 {
		return fmt.Errorf("%w: in namespace %s you lack the permission to: %s; nothing was deleted", ErrRefused, c.namespace, listed(missing))
	}
	volumes, err := list[claim](ctx, c, claims, job)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(volumes, func(v claim) bool { return v.Metadata.Labels[componentLabel] == "etcd" }) {
		return fmt.Errorf("%w: job %s has no etcd of its own. Restore your etcd, or continue in a new one with fathom checkpoint restore", ErrRefused, job)
	}
	if err := c.startOver(ctx, job, volumes, timeout, report); err != nil {
		return errors.Join(err, errors.New("the recovery is not complete: run fathom recover again"))
	}
	return nil
}

func (c *Cluster) startOver(ctx context.Context, job string, volumes []claim, timeout time.Duration, report func(string)) error {
	for _, v := range volumes {
		if v.Metadata.DeletionTimestamp != nil {
			continue // it takes no more finalizers
		}
		if err := c.hold(ctx, v, "finalizers"); err != nil {
			return err
		}
		if err := c.remove(ctx, claims, v.Metadata.Name, v.Metadata.UID); err != nil {
			return c.explain("delete persistentvolumeclaim/"+v.Metadata.Name, err)
		}
		report("persistentvolumeclaim/" + v.Metadata.Name + " deleted")
	}
	// The coordinators go when etcd is gone, so that their successors never see the old one.
	for _, stateful := range []bool{true, false} {
		if err := c.endPods(ctx, job, timeout, func(p pod) bool { return p.stateful() == stateful && p.Spec.NodeName != "" }, report); err != nil {
			return err
		}
	}
	for _, v := range volumes {
		if err := c.hold(ctx, v, "$deleteFromPrimitiveList/finalizers"); err != nil {
			return err
		}
	}
	return c.wake(ctx, job, volumes, timeout)
}

// wake has the StatefulSets make their pods as soon as the old claims are gone. They do not watch claims,
// and have failed so often by now that their next attempt may be many minutes away.
func (c *Cluster) wake(ctx context.Context, job string, old []claim, timeout time.Duration) error {
	err := c.wait(ctx, job, timeout, func(State) (bool, error) {
		left, err := list[claim](ctx, c, claims, job)
		return !slices.ContainsFunc(left, func(v claim) bool {
			return slices.ContainsFunc(old, func(o claim) bool { return o.Metadata.UID == v.Metadata.UID })
		}), err
	})
	if err != nil {
		return err
	}
	sets, err := list[set](ctx, c, statefulSets, job)
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"fathom.dev/recovered":%q}}}`, time.Now().UTC().Format(time.RFC3339))
	for _, s := range sets {
		if _, err := c.at(statefulSets).Patch(ctx, s.Metadata.Name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return c.explain("change statefulset/"+s.Metadata.Name, err)
		}
	}
	return err
}

// hold adds the finalizer to a claim or removes it, by the key of a strategic merge patch.
func (c *Cluster) hold(ctx context.Context, v claim, key string) error {
	err := c.patchMetadata(ctx, claims, v.Metadata.Name, types.StrategicMergePatchType, key, []string{holdFinalizer})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return c.explain("change persistentvolumeclaim/"+v.Metadata.Name, err)
}

// endPods deletes some of a job's pods, and returns when they have ended.
func (c *Cluster) endPods(ctx context.Context, job string, timeout time.Duration, meant func(pod) bool, report func(string)) error {
	old, err := list[pod](ctx, c, pods, job)
	if err != nil {
		return err
	}
	old = slices.DeleteFunc(old, func(p pod) bool { return !meant(p) || p.ended() })
	for _, p := range old {
		if err := c.remove(ctx, pods, p.Metadata.Name, p.Metadata.UID); err != nil && !replaced(err) {
			return c.explain("delete pod/"+p.Metadata.Name, err)
		}
		report("pod/" + p.Metadata.Name + " deleted")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, &Failure{Timeout: true, Text: fmt.Sprintf("the old pods of job %s have not ended within %s", job, timeout)})
	defer cancel()
	return every(ctx, c.look, func() (bool, error) {
		left, err := list[pod](ctx, c, pods, job)
		if ctx.Err() != nil {
			return false, nil // every tells the cause
		}
		left = slices.DeleteFunc(left, func(p pod) bool {
			return p.ended() || !slices.ContainsFunc(old, func(o pod) bool { return o.Metadata.UID == p.Metadata.UID })
		})
		for _, p := range left {
			// A pod that was never ready does not tell of a silent node, but outlasts its grace period.
			if deadline := p.Metadata.DeletionTimestamp; p.silent() || deadline != nil && time.Since(deadline.Time) > overdueAfter {
				err = errors.Join(err, c.abandon(ctx, p))
			}
		}
		return err == nil && len(left) == 0, err
	})
}
