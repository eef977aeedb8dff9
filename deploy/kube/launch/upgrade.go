package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
)

// upgradeManager is in whose name the workers are suspended during an upgrade. A later launch
// sees by it that an upgrade was interrupted, and that no person wants them suspended.
const upgradeManager = "fathom-upgrade"

// Upgrade says how a launched job gets another image.
type Upgrade struct {
	Job string
	// Follows: the cluster follows files, so the upgrade waits until it is between two.
	Follows bool
	// Timeout bounds each wait: for the file that is being trained on, and for a set of pods.
	Timeout time.Duration
	Dial    Dialer
	// Tell is told what is waited for.
	Tell func(string)
}

// Upgrades reports whether the plan gives pods another image, or continues an upgrade.
func (p *Plan) Upgrades() bool {
	return slices.ContainsFunc(p.Changes, func(ch Change) bool { return ch.upgrades })
}

// imageOf is fathom's image in a set of pods; empty for other objects.
func imageOf(set map[string]any) string {
	containers, _, _ := unstructured.NestedSlice(set, "spec", "template", "spec", "containers") // none in other objects
	for _, c := range containers {
		if fields, _ := c.(map[string]any); fields["name"] == "fathom" {
			return fmt.Sprint(fields["image"])
		}
	}
	return ""
}

// Upgrade is Apply for a plan that Upgrades. It stops the workers, so that no step is ever computed by
// two versions together, and then rolls etcd, the coordinators and the servers, each set to its end
// before the next begins. The new workers come last.
func (c *Cluster) Upgrade(ctx context.Context, p *Plan, u Upgrade, report func(Change)) error {
	p.ReplaceWorkers("they were stopped for the upgrade")
	if err := c.stopWorkers(ctx, u); err != nil {
		return err
	}
	for _, ch := range p.Changes {
		err := c.Apply(ctx, &Plan{Changes: []Change{ch}, force: p.force}, report)
		if err == nil && ch.resource == statefulSets && ch.Action != Pruned {
			err = c.waitRolled(ctx, u, ch.apply)
		}
		if err != nil {
			return errors.Join(err, errors.New("the upgrade is not complete and training is paused: launch again, with this image or the previous one"))
		}
	}
	return nil
}

// stopWorkers takes the workers away at a moment that suits an upgrade.
func (c *Cluster) stopWorkers(ctx context.Context, u Upgrade) error {
	s, err := c.State(ctx, u.Job)
	if err != nil || s.Over() || s.Suspended {
		return err
	}
	stopped := false
	err = c.Reach(ctx, u.Job, u.Dial, func(control control.API) error {
		if u.Follows {
			stopped = true
			return c.stopBetweenFiles(ctx, u, control)
		}
		name, location, err := Checkpoint(ctx, control)
		if location != "" {
			u.Tell(fmt.Sprintf("job %s has a checkpoint from before the upgrade: %s", name, location))
		}
		return err
	})
	switch {
	case passing(err):
		// The new image may be what mends the cluster.
		u.Tell(fmt.Sprintf("no coordinator answers, so the upgrade begins at once: %v", err))
	case err != nil || stopped:
		return err
	}
	return c.pause(ctx, u)
}

// stopBetweenFiles stops the workers of a follower while they train nothing. It asks no more of the
// coordinators than every version answers: without workers, the job of the next file cannot begin.
func (c *Cluster) stopBetweenFiles(ctx context.Context, u Upgrade, control control.API) error {
	limited, cancel := context.WithTimeoutCause(ctx, u.Timeout, &Failure{Timeout: true,
		Text: fmt.Sprintf("job %s has been training for %s without a pause between two files, so nothing was upgraded: launch again with a longer --timeout, or after fathom suspend to upgrade in the middle of a file", u.Job, u.Timeout)})
	defer cancel()
	said := ""
	idle := func() (bool, error) {
		all, err := control.List(ctx)
		i := slices.IndexFunc(all, trains)
		if i >= 0 && all[i].GetJob() != said {
			said = all[i].GetJob()
			u.Tell(fmt.Sprintf("the upgrade waits until job %s has ended", said))
		}
		return err == nil && i < 0, err
	}
	return every(limited, c.look/5, func() (bool, error) {
		if ok, err := idle(); !ok {
			return false, err
		}
		if err := c.pause(ctx, u); err != nil {
			return false, err
		}
		if ok, err := idle(); ok || err != nil {
			return ok, err
		}
		// The next file was faster.
		return false, c.patchWorkers(ctx, u.Job, "resume", upgradeManager, map[string]any{"suspend": nil})
	})
}

// trains reports whether a job has begun with its steps, and not ended.
func trains(s *proto.JobStatus) bool {
	return !control.Ended(s.GetPhase()) && s.GetPhase() != proto.Phase_PHASE_PENDING && s.GetPhase() != proto.Phase_PHASE_STARTING
}

// pause suspends the workers, and returns when none runs.
func (c *Cluster) pause(ctx context.Context, u Upgrade) error {
	all, err := list[set](ctx, c, jobs, u.Job)
	if err != nil || len(all) == 0 {
		return err
	}
	if workers := all[0].Metadata; workers.Labels[manifest.QueueLabel] != "" { // the queue would resume them
		return c.explain("stop the workers", c.removeAndWait(ctx, jobs, workers.Name))
	}
	if err := c.patchWorkers(ctx, u.Job, "suspend", upgradeManager, map[string]any{"suspend": true}); err != nil {
		return err
	}
	u.Tell("the workers stop for the upgrade")
	return c.wait(ctx, u.Job, u.Timeout, func(s State) (bool, error) {
		return !slices.ContainsFunc(s.pods, func(p pod) bool { return p.component() == "worker" && !p.ended() && !p.silent() }), nil
	})
}

// waitRolled returns when all pods of a set are new and ready. It gives up at once if a new one
// will not come up; old ones that are broken are about to be replaced.
func (c *Cluster) waitRolled(ctx context.Context, u Upgrade, set *unstructured.Unstructured) error {
	labels, image, said := set.GetLabels(), imageOf(set.Object), ""
	return c.wait(ctx, u.Job, u.Timeout, func(s State) (bool, error) {
		if err := c.Unstick(ctx, s); err != nil {
			return false, err
		}
		for _, component := range s.Components {
			if component.Name != labels[componentLabel] || component.Pool != labels[manifest.PoolLabel] {
				continue
			}
			for _, p := range s.podsOf(component) {
				if _, hopeless := p.trouble(); hopeless && p.runs(image) && !s.outdated(p) {
					return false, &Failure{Text: c.why(ctx, p)}
				}
			}
			line := fmt.Sprintf("%s: %d of %d pods are upgraded", component.Label(), s.upgraded(component, image), component.Want)
			if s.Mistake != "" && strings.HasPrefix(s.Mistake, component.Text) {
				line += "; " + s.Mistake
			}
			if line != said {
				said = line
				u.Tell(line)
			}
			return component.Text == "ready", nil
		}
		return false, nil
	})
}

// upgraded counts the pods of a component that are ready with an image.
func (s State) upgraded(c Component, image string) int {
	return len(slices.DeleteFunc(s.podsOf(c), func(p pod) bool { return !p.ready() || !p.runs(image) }))
}
