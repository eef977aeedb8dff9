package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/fathom-train/fathom/deploy/manifest"
)

// trialMax leaves a cluster the time to add a node and to pull the image.
const trialMax = 5 * time.Minute

// Try starts one pod like the new workers, in which the new image reads the job. It finds a wrong image, a missing
// secret or a forbidden setting before a rollout stops pods that work.
func (c *Cluster) Try(ctx context.Context, r *Rollout) (err error) {
	if !slices.ContainsFunc(r.Plan.Changes, func(ch Change) bool { return ch.live && ch.Action != Unchanged }) {
		return nil
	}
	wanted, err := plain(manifest.Trial(r.Objects))
	if err != nil {
		return err
	}
	name := wanted.GetName()
	wanted.SetOwnerReferences(c.owners)
	if left, err := c.at(pods).Get(ctx, name, metav1.GetOptions{}); err == nil && c.owns(left) { // by an operator that was killed
		if err := c.remove(ctx, pods, name, left.GetUID()); err != nil {
			return c.explain("delete pod/"+name, err)
		}
	}
	made, err := c.at(pods).Create(ctx, wanted, metav1.CreateOptions{})
	if err != nil {
		return c.explain("try the new settings in pod/"+name, err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
		defer cancel()
		err = errors.Join(err, c.explain("delete pod/"+name, c.remove(ctx, pods, name, made.GetUID())))
	}()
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
		if !hopeless && time.Since(began) > trialMax {
			reason, hopeless = c.why(ctx, p), true
		}
		if hopeless || p.ended() {
			return false, &Failure{Input: true, Text: "a pod with the new settings does not run: " + reason}
		}
		return false, nil
	})
}
