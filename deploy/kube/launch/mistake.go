package launch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// diagnose finds the Mistake of a state. What the user may not read is left out.
func (c *Cluster) diagnose(ctx context.Context, job string, s *State) (err error) {
	if s.Ready {
		return nil
	}
	var volumes []claim
	if slices.ContainsFunc(s.pods, func(p pod) bool { return p.stateful() && p.unschedulable() }) {
		if volumes, err = c.volumesOf(ctx, job, s.pods); err != nil && !apierrors.IsForbidden(err) {
			return err
		}
	}
	for i, component := range s.Components {
		if component.settled() || component.Name == "worker" && s.Over() {
			continue
		}
		noted, err := c.eventsOf(ctx, s, component)
		if err != nil && !apierrors.IsForbidden(err) {
			return err
		}
		why, hopeless := s.mistakeOf(component, volumes, noted)
		if why != "" && component.Text == "starting" {
			s.Components[i].Text = why
		}
		if why != "" && s.Mistake == "" {
			s.Mistake, s.Hopeless = why, hopeless
		}
	}
	return nil
}

// eventsOf returns those of a component's set, and of its first pods that wait on a node. Only events tell why a pod is not made,
// or why its volumes are not mounted.
func (c *Cluster) eventsOf(ctx context.Context, s *State, component Component) (noted []Event, err error) {
	for _, set := range s.sets {
		switch {
		case !set.is(component):
		case set.Kind == "Deployment":
			noted, err = c.events(ctx, "involvedObject.kind=ReplicaSet", func(e Event) bool { return isOf(e.Object, "replicaset/"+set.Metadata.Name) })
		default:
			noted, err = c.eventsAbout(ctx, set.Kind, set.Metadata.Name)
		}
	}
	const podsMax = 3 // all have the same volumes
	waiting := slices.DeleteFunc(s.podsOf(component), func(p pod) bool { return p.Status.Phase != "Pending" || p.unschedulable() })
	for i := 0; i < min(len(waiting), podsMax) && err == nil; i++ {
		var more []Event
		more, err = c.eventsAbout(ctx, "Pod", waiting[i].Metadata.Name)
		noted = append(noted, more...)
	}
	return noted, err
}

func (c Component) settled() bool {
	return slices.Contains([]string{"ready", "running", "done", "suspended"}, c.Text)
}

func (p *pod) unschedulable() bool { return p.condition("PodScheduled").Reason == "Unschedulable" }

// mistakeOf also notes a set that is refused its pods.
func (s *State) mistakeOf(c Component, volumes []claim, noted []Event) (why string, hopeless bool) {
	live := slices.DeleteFunc(s.podsOf(c), func(p pod) bool { return p.ended() || p.Metadata.DeletionTimestamp != nil })
	for _, set := range s.sets {
		e := lastAbout(noted, set)
		if set.is(c) && e.Reason == "FailedCreate" && (len(live) < c.Want || set.Status.UpdatedReplicas < int64(c.Want) && set.Kind == "Deployment") {
			s.refused = append(s.refused, set.Metadata.Name)
			why = e.Object + ": " + e.Reason + ": " + e.Message
		}
	}
	for _, p := range live {
		if p.ready() || p.silent() || p.tied(volumes) != nil {
			continue
		}
		if reason, lasting := p.mistake(noted); reason != "" {
			return p.Metadata.Name + ": " + reason, lasting
		}
	}
	return why, false
}

// lastAbout returns the newest event about the pods of a set. Those of a Deployment are made by its ReplicaSets.
func lastAbout(noted []Event, s set) (last Event) {
	for _, e := range noted {
		own := e.Object == strings.ToLower(s.Kind)+"/"+s.Metadata.Name || s.Kind == "Deployment" && isOf(e.Object, "replicaset/"+s.Metadata.Name)
		if own && strings.HasSuffix(e.Reason, "Create") && !e.Time.Before(s.Metadata.CreationTimestamp.Time) &&
			(e.Time.After(last.Time) || e.Reason == "FailedCreate") { // times have whole seconds
			last = e
		}
	}
	return last
}

// mistake is the pod's trouble if its settings are at fault. Other crashes may come from the loss of other pods.
func (p *pod) mistake(noted []Event) (why string, hopeless bool) {
	reason, _ := p.trouble()
	if p.unschedulable() {
		return reason, false
	}
	for _, c := range p.Status.Containers {
		if end := c.LastState.Terminated; end != nil && c.State.Waiting != nil {
			if end.Reason == "OOMKilled" || end.Reason == "StartError" || end.ExitCode == exitInput && !p.stateful() {
				return strings.TrimSuffix(reason+": "+lastLine(end.Message), ": "), true
			}
			continue
		}
		if w := c.State.Waiting; w != nil && (strings.Contains(w.Reason, "Image") || strings.HasPrefix(w.Reason, "CreateContainer")) {
			return reason, true
		}
	}
	for _, e := range slices.Backward(noted) {
		if e.Object == "pod/"+p.Metadata.Name && e.Reason == "FailedMount" && reason == "" && p.Status.Phase == "Pending" && !e.Time.Before(p.Metadata.CreationTimestamp.Time) {
			return e.Reason + ": " + e.Message, strings.Contains(e.Message, "not found")
		}
	}
	return "", false
}

// exitInput is the exit code of a process that refuses its arguments.
const exitInput = 64

// wakeEvery is how often a set is made to try again.
const wakeEvery = 20 * time.Second

// Unstick does what Kubernetes does not do once a mistake is corrected. A StatefulSet never replaces a broken pod of an
// earlier revision while another pod is not ready, and a set that was refused its pods waits for up to 17 minutes.
func (c *Cluster) Unstick(ctx context.Context, s State) (err error) {
	for _, set := range s.sets {
		if slices.Contains(s.refused, set.Metadata.Name) && set.Kind != "Job" { // a Job waits for at most a minute
			err = errors.Join(err, c.poke(ctx, set, time.Now().Truncate(wakeEvery)))
		}
	}
	for _, p := range s.pods {
		if s.outdated(p) && p.broken() {
			err = errors.Join(err, c.dismiss(ctx, p))
		}
	}
	return err
}

// outdated reports whether a pod is of an earlier revision of its StatefulSet.
func (s State) outdated(p pod) bool {
	revision := p.Metadata.Labels["controller-revision-hash"]
	return revision != "" && slices.ContainsFunc(s.sets, func(one set) bool {
		return one.Kind == "StatefulSet" && one.is(Component{Name: p.component(), Pool: p.pool()}) &&
			one.Status.ObservedGeneration >= one.Metadata.Generation && one.Status.UpdateRevision != revision
	})
}

// broken reports whether a pod serves nobody, and is not about to.
func (p *pod) broken() bool {
	reason, _ := p.trouble()
	return !p.ready() && !p.silent() && p.Metadata.DeletionTimestamp == nil && (reason != "" || p.Status.Phase == "Pending")
}

// poke changes a set, so that its controller looks at it at once.
func (c *Cluster) poke(ctx context.Context, s set, now time.Time) error {
	r := map[string]schema.GroupVersionResource{"StatefulSet": statefulSets, "Deployment": deployments}[s.Kind]
	err := c.patchMetadata(ctx, r, s.Metadata.Name, types.MergePatchType, "annotations", map[string]any{"fathom.dev/retried": now.UTC().Format(time.RFC3339)})
	return c.explain("change "+r.Resource+"/"+s.Metadata.Name, err)
}

// dismiss deletes a pod. Everybody who launches may at least evict it, which works for one that is pending.
func (c *Cluster) dismiss(ctx context.Context, p pod) error {
	err := c.remove(ctx, pods, p.Metadata.Name, p.Metadata.UID)
	if apierrors.IsForbidden(err) {
		_, err = c.at(pods).Create(ctx, c.eviction(p.Metadata.Name), metav1.CreateOptions{}, "eviction")
	}
	if replaced(err) {
		return nil
	}
	return c.explain("delete pod/"+p.Metadata.Name, err)
}

func (c *Cluster) eviction(pod string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "policy/v1", "kind": "Eviction",
		"metadata": map[string]any{"name": pod, "namespace": c.namespace}}}
}

// unstickApplied is Unstick for sets that have just been applied, and whose revisions are not known yet.
func (c *Cluster) unstickApplied(ctx context.Context, job string, timeout time.Duration) error {
	return c.wait(ctx, job, timeout, func(s State) (bool, error) {
		if s.Mistake != "" && slices.ContainsFunc(s.sets, func(one set) bool {
			return one.Kind == "StatefulSet" && one.Status.ObservedGeneration < one.Metadata.Generation
		}) {
			return false, nil
		}
		return true, c.Unstick(ctx, s)
	})
}

// unused returns the claims of a StatefulSet if it has never got a volume, as with a storage class that does not exist.
func (c *Cluster) unused(ctx context.Context, job string, live *unstructured.Unstructured) (own []claim, err error) {
	if ready, _, _ := unstructured.NestedInt64(live.Object, "status", "readyReplicas"); ready > 0 { // it is absent for 0
		return nil, nil
	}
	all, err := list[claim](ctx, c, claims, job)
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	for _, v := range all {
		number, found := strings.CutPrefix(v.Metadata.Name, "data-"+live.GetName()+"-")
		if !found || strings.Contains(number, "-") { // the latter is of a pool
			continue
		}
		if v.Status.Phase != "Pending" {
			return nil, nil
		}
		own = append(own, v)
	}
	return own, nil
}
