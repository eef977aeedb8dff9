package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/fathom-train/fathom/deploy/manifest"
)

// trialMax leaves a cluster the time to add a node and to pull the image.
const trialMax = 5 * time.Minute

// mountMax is when the events of a pod are read that has not started.
const mountMax = 10 * time.Second

// Try starts one pod like the new workers, in which the new image reads the job. It finds a wrong image, a missing
// secret or a forbidden setting before a rollout stops pods that work.
func (c *Cluster) Try(ctx context.Context, r *Rollout) (err error) {
	if !slices.ContainsFunc(r.Plan.Changes, func(ch Change) bool { return ch.live && ch.Action != Unchanged }) {
		return nil
	}
	config, trial := manifest.TrialObjects(r.Objects)
	var name string
	for _, o := range []struct {
		manifest.Object
		resource schema.GroupVersionResource
	}{{config, configMaps}, {trial, pods}} {
		var made *unstructured.Unstructured
		made, err = c.makeAnew(ctx, o.resource, o.Object)
		// The job's own pods may have used up the quota, and the edit may be what corrects that.
		if apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota") {
			return nil
		}
		if err != nil {
			return c.explain("try the new settings in "+o.Name(), err)
		}
		name = made.GetName()
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
			defer cancel()
			err = errors.Join(err, c.explain("delete "+o.Name(), c.remove(ctx, o.resource, name, made.GetUID())))
		}()
	}
	told := ""
	began := time.Now()
	return every(ctx, c.look, func() (bool, error) {
		o, err := c.at(pods).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return false, c.explain("look at pod/"+name, err)
		}
		var p pod
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &p); err != nil {
			return false, fmt.Errorf("read pod/%s: %w", name, err)
		}
		reason, hopeless := p.trouble()
		for _, one := range p.Status.Containers {
			if end := one.State.Terminated; end != nil && one.Name == "fathom" { // a sidecar may run on
				if end.ExitCode == 0 {
					return true, nil
				}
				reason, hopeless = fmt.Sprintf("exit code %d: %s", end.ExitCode, cmp.Or(end.Message, end.Reason)), true
			}
			hopeless = hopeless || one.State.Waiting != nil && one.State.Waiting.Reason == "CreateContainerConfigError"
		}
		if reason == "" && time.Since(began) > mountMax {
			noted, _ := c.events(ctx, func(e Event) bool { return e.Object == "pod/"+name }) // without them the time decides
			reason, hopeless = p.mistake(noted)
		}
		if reason != told && reason != "" && !hopeless && r.Tell != nil {
			told = reason
			r.Tell("a pod with the new settings does not run yet: " + reason)
		}
		if !hopeless && time.Since(began) > trialMax {
			reason, hopeless = c.why(ctx, p), true
		}
		if hopeless || p.ended() {
			return false, &Failure{Input: true, Text: "a pod with the new settings does not run: " + reason}
		}
		return false, nil
	})
}

// makeAnew creates an object, in the place of one that an operator has left when it was killed.
func (c *Cluster) makeAnew(ctx context.Context, r schema.GroupVersionResource, o manifest.Object) (*unstructured.Unstructured, error) {
	wanted, err := plain(o)
	if err != nil {
		return nil, err
	}
	wanted.SetOwnerReferences(c.owners)
	if left, err := c.at(r).Get(ctx, wanted.GetName(), metav1.GetOptions{}); err == nil && c.owns(left) {
		if err := c.remove(ctx, r, left.GetName(), left.GetUID()); err != nil {
			return nil, err
		}
	}
	return c.at(r).Create(ctx, wanted, metav1.CreateOptions{})
}
