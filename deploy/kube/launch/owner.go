package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/proto/job"
)

// OnBehalfOf returns the namespace of a TrainingJob. What is applied there belongs to that resource, so Kubernetes
// deletes it with the resource. A finalizer would need a running operator, and so keep the operator's own namespace from
// ever being deleted.
func (c *Cluster) OnBehalfOf(resource metav1.Object) *Cluster {
	return &Cluster{namespace: resource.GetNamespace(), config: c.config, objects: c.objects, raw: c.raw, minor: c.minor, look: c.look,
		kinds: map[string]map[string]string{},
		owners: []metav1.OwnerReference{{APIVersion: job.APIVersion, Kind: job.Kind, Name: resource.GetName(), UID: resource.GetUID(),
			Controller: new(true), BlockOwnerDeletion: new(true)}}}
}

// owns reports whether an object belongs to the resource on whose behalf the cluster acts.
func (c *Cluster) owns(o metav1.Object) bool {
	return c.owners != nil && slices.ContainsFunc(o.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return r.UID == c.owners[0].UID })
}

// checkOwner refuses to change what belongs to another TrainingJob, whose operator would undo the change.
func (c *Cluster) checkOwner(o metav1.Object) error {
	for _, r := range o.GetOwnerReferences() {
		switch {
		case r.APIVersion != job.APIVersion || r.Kind != job.Kind || c.owns(o):
		case c.owners != nil:
			return fmt.Errorf("%s belongs to an earlier TrainingJob of this name, and Kubernetes has yet to delete it", o.GetName())
		default:
			return fmt.Errorf("%w: the operator manages job %s: edit or delete its TrainingJob, or release the cluster with kubectl delete trainingjob %[2]s -n %s --cascade=orphan",
				ErrRefused, r.Name, c.namespace)
		}
	}
	return nil
}

// Adopt gives the resource of OnBehalfOf the job's objects that are not applied: the volume claims, which
// StatefulSets make, and the secrets of an earlier launch.
func (c *Cluster) Adopt(ctx context.Context, job string) error {
	for r, selector := range map[schema.GroupVersionResource]string{claims: ofJob(job), secrets: oursOf(job)} {
		all, err := c.at(r).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			return c.explain("list "+r.Resource, err)
		}
		for _, o := range all.Items {
			if c.owns(&o) && metav1.GetControllerOf(&o) != nil || o.GetDeletionTimestamp() != nil {
				continue
			}
			if err := c.patchMetadata(ctx, r, o.GetName(), types.StrategicMergePatchType, "ownerReferences", c.owners); err != nil && !apierrors.IsNotFound(err) {
				return c.explain("adopt "+o.GetName(), err)
			}
		}
	}
	return nil
}

// DeleteOwned is Delete for what belongs to the resource of OnBehalfOf. It spares a cluster of the same name that
// somebody has launched since. It must be repeated until it is done, because a node may turn out to be lost meanwhile.
// purge includes the volumes, and lost the pods of nodes that do not respond.
func (c *Cluster) DeleteOwned(ctx context.Context, job string, purge, lost bool) (done bool, err error) {
	d, err := c.PlanDelete(ctx, job, true)
	if err != nil {
		return false, err
	}
	d.all = slices.DeleteFunc(d.all, func(ch Change) bool { return !c.owns(ch.apply) || ch.resource == claims && !purge })
	done = len(d.all) == 0
	for _, r := range []schema.GroupVersionResource{statefulSets, jobs} { // they stay until their pods are gone
		sets, err := list[set](ctx, c, r, job)
		if err != nil {
			return false, err
		}
		done = done && !slices.ContainsFunc(sets, func(s set) bool { return c.owns(&s.Metadata) })
	}
	if done {
		return true, nil
	}
	if !lost {
		d.lost = nil
	}
	if !purge && len(d.lost) > 0 { // the volumes stay for the next pods
		volumes, err := list[claim](ctx, c, claims, job)
		if err != nil {
			return false, err
		}
		d.lost = slices.DeleteFunc(d.lost, func(p pod) bool { return p.onSharedVolume(volumes) })
	}
	return false, c.Delete(ctx, d, func(string) {})
}

// Held returns the names of the jobs that have claims which a recovery holds.
func (c *Cluster) Held(ctx context.Context) (jobs []string, err error) {
	all, err := listBy[claim](ctx, c, claims, nameLabel+"="+owner)
	for _, v := range all {
		if slices.Contains(v.Metadata.Finalizers, holdFinalizer) {
			jobs = append(jobs, v.Metadata.Labels[instanceLabel])
		}
	}
	return jobs, err
}

// Release lets go of the claims that an interrupted recovery holds for a TrainingJob other than that of OnBehalfOf. That one
// has been deleted, so nobody will complete the recovery.
func (c *Cluster) Release(ctx context.Context, name string) error {
	all, err := list[claim](ctx, c, claims, name)
	for _, v := range all {
		orphan := !c.owns(&v.Metadata) && slices.ContainsFunc(v.Metadata.OwnerReferences, func(r metav1.OwnerReference) bool { return r.Kind == job.Kind })
		if orphan && slices.Contains(v.Metadata.Finalizers, holdFinalizer) {
			err = errors.Join(err, c.hold(ctx, v, "$deleteFromPrimitiveList/finalizers"))
		}
	}
	return err
}
