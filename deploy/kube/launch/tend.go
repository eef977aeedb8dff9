package launch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

const (
	// tendEvery is how often a coordinator looks at the job's pods, tendTimeout how long that may take.
	tendEvery   = 10 * time.Second
	tendTimeout = time.Minute
	// overdueAfter is how long after its grace period a pod on a silent node counts as abandoned.
	overdueAfter = 15 * time.Second
	// tiedMax is how long a pod waits for the lost node of its volume.
	tiedMax = time.Minute
	// repeatAfter is when a trouble that lasts is logged again.
	repeatAfter = 10 * time.Minute
)

// Tender is a coordinator's part in looking after the nodes of its job.
type Tender struct {
	Job string
	Log *slog.Logger
	// Zones is told the zones of the nodes, by their names.
	Zones func(map[string]string)
	// Leads reports whether this coordinator leads, which takes a majority of etcd.
	Leads func() bool
	// Dispensable is an error while a shard needs what a server's volume holds.
	Dispensable func(server string) error
	// Acted is told what was deleted, for the audit trail.
	Acted func(action, job, target, detail string)
}

// Tend runs in a coordinator's pod until ctx ends. It looks up zones, and clears away what a
// lost node leaves behind, as far as the pod's service account has the rights. Every step
// follows from what the cluster says now, so another coordinator can take over at any time.
func (t Tender) Tend(ctx context.Context) {
	var (
		c     *Cluster
		zones = map[string]string{}
		said  string
		at    time.Time
	)
	_ = every(ctx, tendEvery, func() (_ bool, err error) { // it ends with ctx only
		limited, cancel := context.WithTimeout(ctx, tendTimeout)
		defer cancel()
		if c == nil {
			c, err = Connect(limited, Target{})
		}
		if err == nil {
			err = t.once(limited, c, zones, time.Now())
		}
		if err != nil && ctx.Err() == nil && (err.Error() != said || time.Since(at) > repeatAfter) {
			said, at = err.Error(), time.Now()
			t.Log.Warn("lost pods cannot be replaced; fathom status says what to do", "error", err)
		}
		return false, nil
	})
}

func (t Tender) once(ctx context.Context, c *Cluster, zones map[string]string, now time.Time) error {
	all, err := list[pod](ctx, c, pods, t.Job)
	if err != nil {
		return err
	}
	faults := []error{c.findZones(ctx, all, zones)}
	t.Zones(maps.Clone(zones))
	faults = append(faults, c.noteLosses(ctx, t.Job, all))
	for _, p := range all {
		// Kubernetes has evicted the pod, and waits for a kubelet that will never confirm it.
		// Coordinators that do not lead help, because this may be what restores etcd.
		if deadline := p.Metadata.DeletionTimestamp; p.silent() && deadline != nil && now.Sub(deadline.Time) > overdueAfter {
			faults = append(faults, t.abandonSilent(ctx, c, p))
		}
	}
	for _, p := range all {
		if p.stateful() && p.unschedulable() && now.Sub(p.Metadata.CreationTimestamp.Time) > tiedMax && t.Leads() {
			faults = append(faults, t.untie(ctx, c, p, all))
		}
	}
	return errors.Join(faults...)
}

// noteLosses marks the claims of pods on silent nodes, and unmarks those of pods on other nodes. A pod's successor
// does not say where its volume is.
func (c *Cluster) noteLosses(ctx context.Context, job string, all []pod) error {
	volumes, err := list[claim](ctx, c, claims, job)
	if apierrors.IsForbidden(err) { // lost nodes are not to be replaced
		return nil
	}
	for _, v := range volumes {
		i := slices.IndexFunc(all, func(p pod) bool { return manifest.Claim(p.Metadata.Name) == v.Metadata.Name })
		if i < 0 || all[i].Spec.NodeName == "" {
			continue
		}
		var node any // null deletes the annotation
		if all[i].silent() {
			node = all[i].Spec.NodeName
		}
		if _, marked := v.Metadata.Annotations[lostAnnotation]; marked == all[i].silent() {
			continue
		}
		failed := c.patchMetadata(ctx, claims, v.Metadata.Name, types.MergePatchType, "annotations", map[string]any{lostAnnotation: node})
		err = errors.Join(err, c.explain("change persistentvolumeclaim/"+v.Metadata.Name, failed))
	}
	return err
}

// untie deletes the claim that keeps a pod from being scheduled, if the other replicas can do
// without its data. The pod goes, too, because that is what wakes its StatefulSet to make new ones.
func (t Tender) untie(ctx context.Context, c *Cluster, p pod, all []pod) error {
	volumes, err := c.volumesOf(ctx, t.Job, []pod{p})
	if err != nil {
		return err
	}
	tied := p.tied(volumes)
	if tied == nil {
		return nil
	}
	if p.component() == "ps" {
		err = t.Dispensable(p.Metadata.Name)
	} else if ready := readyOf(all, "etcd"); ready < 2 {
		err = fmt.Errorf("only %d members of etcd are ready", ready)
	}
	if err != nil {
		return fmt.Errorf("the volume of %s is kept: %w", p.Metadata.Name, err)
	}
	if err := c.remove(ctx, claims, tied.Metadata.Name, tied.Metadata.UID); err != nil {
		return c.explain("delete the volume claim of "+p.Metadata.Name, err)
	}
	t.acted("delete volume claim", tied.Metadata.Name, "pod "+p.Metadata.Name+" cannot be scheduled where its volume is")
	return t.abandon(ctx, c, p, "it needs a new volume claim")
}

// abandonSilent deletes a pod of a node that does not respond, unless its volume would then have two writers.
func (t Tender) abandonSilent(ctx context.Context, c *Cluster, p pod) error {
	volumes, err := list[claim](ctx, c, claims, t.Job)
	if err != nil {
		return err
	}
	if p.onSharedVolume(volumes) {
		return fmt.Errorf("pod %s is kept, because node %s may still write to its volume", p.Metadata.Name, p.Spec.NodeName)
	}
	return t.abandon(ctx, c, p, "node "+p.Spec.NodeName+" does not respond")
}

func (t Tender) abandon(ctx context.Context, c *Cluster, p pod, why string) error {
	err := c.abandon(ctx, p)
	if err == nil {
		t.acted("delete pod", p.Metadata.Name, why)
	}
	return err
}

func (t Tender) acted(action, target, why string) {
	t.Log.Info("a lost pod is replaced", "action", action, "target", target, "reason", why)
	t.Acted(action, t.Job, target, why)
}

func readyOf(all []pod, component string) (n int) {
	for _, p := range all {
		if p.component() == component && p.ready() {
			n++
		}
	}
	return n
}

// abandon deletes a pod without waiting for its node. A Job holds on to its pod until that has
// failed, so a worker's is marked as Kubernetes marks those of deleted nodes; the mark of a
// disruption keeps it from counting as a failure.
func (c *Cluster) abandon(ctx context.Context, p pod) error {
	name, uid, now := p.Metadata.Name, p.Metadata.UID, int64(0)
	var err error
	if p.component() == "worker" {
		const failed = `{"status":{"phase":"Failed","conditions":[{"type":"DisruptionTarget","status":"True"}]}}`
		_, err = c.at(pods).Patch(ctx, name, types.StrategicMergePatchType, []byte(failed), metav1.PatchOptions{}, "status")
	}
	if err == nil {
		err = c.at(pods).Delete(ctx, name, metav1.DeleteOptions{GracePeriodSeconds: &now, Preconditions: &metav1.Preconditions{UID: &uid}})
	}
	if replaced(err) {
		return nil
	}
	return c.explain("delete pod "+name, err)
}
