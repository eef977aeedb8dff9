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

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// trialMax leaves a cluster the time to add a node and to pull the image.
const trialMax = 5 * time.Minute

// mountMax is when the events of a pod are read that has not started.
const mountMax = 10 * time.Second

// Try starts one pod like the new workers, in which the new image reads the job. It finds a wrong image, a missing
// secret or a forbidden setting before a rollout stops pods that work.
func (c *Cluster) Try(ctx context.Context, r *Rollout) error {
	if !slices.ContainsFunc(r.Plan.Changes, func(ch Change) bool { return ch.live && ch.Action != Unchanged }) {
		return nil
	}
	config, trial := manifest.TrialObjects(r.Objects)
	return c.try(ctx, nil, config, trial, r.Tell)
}

// try runs the pod of a trial to its end.
func (c *Cluster) try(ctx context.Context, account, config, pod manifest.Object, tell func(string)) error {
	err := c.withLonePod(ctx, account, config, pod, func(name string) error {
		return c.awaitPod(ctx, name, "a pod with the new settings", tell)
	})
	if errors.Is(err, errQuota) { // the job's own pods may have used it up, and the edit may be what corrects that
		return nil
	}
	return err
}

// temporary is an object that exists only during a trial.
type temporary struct {
	manifest.Object
	resource schema.GroupVersionResource
}

var errQuota = errors.New("the namespace has no room for another pod")

// withTemporary creates objects, calls do with the name of the last one, and deletes them.
func (c *Cluster) withTemporary(ctx context.Context, objects []temporary, do func(name string) error) (err error) {
	var name string
	for _, o := range objects {
		made, failure := c.makeAnew(ctx, o.resource, o.Object)
		if apierrors.IsForbidden(failure) && strings.Contains(failure.Error(), "exceeded quota") {
			return fmt.Errorf("%w: %w", errQuota, failure)
		}
		if failure != nil {
			return c.explain("try the new settings in "+o.Name(), failure)
		}
		name = made.GetName()
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
			defer cancel()
			err = errors.Join(err, c.explain("delete "+o.Name(), c.remove(ctx, o.resource, made.GetName(), made.GetUID())))
		}()
	}
	return do(name)
}

// awaitPod returns when fathom has succeeded in a pod, which messages call what. tell may be nil.
func (c *Cluster) awaitPod(ctx context.Context, name, what string, tell func(string)) error {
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
			noted, _ := c.eventsAbout(ctx, "Pod", name) // without them the time decides
			reason, hopeless = p.mistake(noted)
		}
		if reason != told && reason != "" && !hopeless && tell != nil {
			told = reason
			tell(what + " does not run yet: " + reason)
		}
		if !hopeless && time.Since(began) > trialMax {
			reason, hopeless = c.why(ctx, p), true
		}
		if hopeless || p.ended() {
			return false, &Failure{Input: true, Text: what + " does not run: " + reason}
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

// TryAnew is Try for a job that is to replace the cluster of its name, or whose cluster is gone.
func (c *Cluster) TryAnew(ctx context.Context, r Request) error {
	if err := c.Preflight(ctx, r.Objects, r.Options.Issuer == "", r.Watches); err != nil {
		return err
	}
	account, config, pod := manifest.LoneTrialObjects(r.Objects)
	return c.try(ctx, account, config, pod, r.Tell)
}

// withLonePod is withTemporary for the objects of manifest.LoneTrialObjects.
func (c *Cluster) withLonePod(ctx context.Context, account, config, pod manifest.Object, do func(name string) error) error {
	needed := []temporary{{config, configMaps}}
	if account != nil {
		accounts := schema.GroupVersionResource{Version: "v1", Resource: "serviceaccounts"}
		wanted, err := plain(account)
		if err != nil {
			return err
		}
		if _, err := c.at(accounts).Get(ctx, wanted.GetName(), metav1.GetOptions{}); apierrors.IsNotFound(err) {
			needed = append(needed, temporary{account, accounts})
		} else if err != nil {
			return c.explain("look at "+account.Name(), err)
		}
	}
	return c.withTemporary(ctx, append(needed, temporary{pod, pods}), do)
}
