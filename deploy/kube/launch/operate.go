package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// scaleManager is in whose name the number of workers is set by hand; a later
// launch sees by it that the number is not its own any more.
const scaleManager = "fathom-scale"

// workersMax bounds what Scale asks for, against slips of the finger.
const workersMax = 10_000

// Jobs lists the jobs that were launched into the namespace.
func (c *Cluster) Jobs(ctx context.Context) ([]string, error) {
	list, err := c.at(statefulSets).List(ctx, metav1.ListOptions{LabelSelector: nameLabel + "=" + owner + "," + componentLabel + "=coordinator"})
	if err != nil {
		return nil, c.explain("list statefulsets", err)
	}
	var all []string
	for _, o := range list.Items {
		all = append(all, o.GetLabels()[instanceLabel])
	}
	single, err := c.at(configMaps).List(ctx, metav1.ListOptions{LabelSelector: nameLabel + "=" + owner + "," + manifest.OnePodLabel})
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, c.explain("list configmaps", err)
	}
	for i := 0; err == nil && i < len(single.Items); i++ {
		all = append(all, single.Items[i].GetLabels()[instanceLabel])
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Find settles which job of the namespace is meant: the one of that name, or the
// only one.
func (c *Cluster) Find(ctx context.Context, job string) (string, error) {
	all, err := c.Jobs(ctx)
	switch {
	case err != nil:
		return "", err
	case slices.Contains(all, job):
		return job, nil
	case len(all) == 0:
		return "", fmt.Errorf("%w: namespace %s has no launched job", ErrRefused, c.namespace)
	case job == "" && len(all) == 1:
		return all[0], nil
	case job == "":
		return "", fmt.Errorf("%w: namespace %s has several launched jobs, name one with --cluster: %s", ErrRefused, c.namespace, strings.Join(all, ", "))
	}
	return "", fmt.Errorf("%w: namespace %s has no launched job %s; there are: %s", ErrRefused, c.namespace, job, strings.Join(all, ", "))
}

// Scale sets the number of workers.
func (c *Cluster) Scale(ctx context.Context, job string, workers int) error {
	if workers < 1 || workers > workersMax {
		return fmt.Errorf("%w: %d workers, want 1 to %d (to have none, suspend the job)", ErrRefused, workers, workersMax)
	}
	if err := c.Suspendable(ctx, job); err != nil {
		return err
	}
	if onePod, err := c.inOnePod(ctx, job); err != nil || onePod {
		return cmp.Or(err, fmt.Errorf("%w: job %s runs in one pod: launch it again with --layout cluster to give it more workers", ErrRefused, job))
	}
	return c.patchWorkers(ctx, job, "scale", scaleManager, map[string]any{"parallelism": workers, "completions": workers})
}

// Suspend takes the workers away, or brings them back. What was trained stays with the servers.
func (c *Cluster) Suspend(ctx context.Context, job string, suspend bool) error {
	if err := c.Suspendable(ctx, job); err != nil {
		return err
	}
	return c.patchWorkers(ctx, job, "suspend", scaleManager, map[string]any{"suspend": suspend})
}

// Suspendable is an error when the Job of the workers is over.
func (c *Cluster) Suspendable(ctx context.Context, job string) error {
	s, err := c.State(ctx, job)
	if err == nil && s.Over() {
		return fmt.Errorf("%w: the workers of job %s have ended; if its training has not, launch it again, to get new ones", ErrRefused, job)
	}
	return err
}

func (c *Cluster) patchWorkers(ctx context.Context, job, what, who string, spec map[string]any) error {
	patch, err := json.Marshal(map[string]any{"spec": spec})
	if err != nil {
		return err
	}
	all, err := list[set](ctx, c, jobs, job) // those of fathom manifest have a revision in their names
	if err == nil && len(all) == 0 {
		return fmt.Errorf("job %s has no workers to %s: launch it again", job, what)
	}
	for _, workers := range all {
		if err := c.checkOwner(&workers.Metadata); err != nil {
			return err
		}
		if _, err := c.at(jobs).Patch(ctx, workers.Metadata.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: who}); err != nil {
			return c.explain(what+" the workers of job "+job, err)
		}
	}
	return err
}

// Restart has the pods of a component recreated, one at a time, pool by pool and
// from the last to the first. Before each, all its pods must be ready and sound must not object;
// it waits for both, for at most timeout each time. report is told of every pod that was
// recreated, and what is waited for whenever that changes.
func (c *Cluster) Restart(ctx context.Context, job, component string, timeout time.Duration, sound func(context.Context) error, report func(pod string, waiting error)) error {
	sets, err := list[set](ctx, c, statefulSets, job)
	if err != nil {
		return err
	}
	sets = slices.DeleteFunc(sets, func(s set) bool { return s.Metadata.Labels[componentLabel] != component })
	if len(sets) == 0 {
		return fmt.Errorf("%w: job %s has no pods of %s that can be restarted one by one", ErrRefused, job, component)
	}
	slices.SortFunc(sets, func(a, b set) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	var names []string
	for _, s := range sets {
		for n := s.want() - 1; n >= 0; n-- {
			names = append(names, fmt.Sprintf("%s-%d", s.Metadata.Name, n))
		}
	}
	want := len(names)
	for _, name := range names {
		waiting := func(why error) { report(name, why) }
		all, err := c.waitSound(ctx, job, component, want, timeout, "", sound, waiting)
		if err != nil {
			return fmt.Errorf("before the restart of pod %s: %w", name, err)
		}
		at := slices.IndexFunc(all, func(p pod) bool { return p.Metadata.Name == name })
		if at < 0 {
			return fmt.Errorf("there is no pod %s", name)
		}
		if err := c.evict(ctx, name, timeout, waiting); err != nil {
			return err
		}
		if _, err := c.waitSound(ctx, job, component, want, timeout, all[at].Metadata.UID, sound, waiting); err != nil {
			return fmt.Errorf("after the restart of pod %s: %w", name, err)
		}
		report(name, nil)
	}
	return nil
}

// waitSound waits until as many pods as wanted are ready, none of them the old
// one, and sound does not object.
func (c *Cluster) waitSound(ctx context.Context, job, component string, want int, timeout time.Duration, old types.UID, sound func(context.Context) error, waiting func(why error)) (ready []pod, err error) {
	limited, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
	defer cancel()
	why := errors.New("not looked yet")
	said := ""
	err = every(limited, c.look, func() (bool, error) {
		defer func() {
			if why != nil && why.Error() != said && limited.Err() == nil {
				said = why.Error()
				waiting(why)
			}
		}()
		all, err := list[pod](limited, c, pods, job)
		if err != nil {
			if !errors.Is(err, ErrUnreachable) && limited.Err() == nil {
				why = err
			}
			return false, nil
		}
		ready = slices.DeleteFunc(all, func(p pod) bool {
			return p.component() != component || !p.ready() || p.Metadata.UID == old
		})
		if len(ready) != want {
			why = fmt.Errorf("%d of %d pods of %s are ready", len(ready), want, component)
			return false, nil
		}
		why = sound(limited)
		return why == nil, nil
	})
	if errors.Is(err, errTimeout) {
		return nil, &Failure{Timeout: true, Text: fmt.Sprintf("waited %s: %v", timeout, why)}
	}
	return ready, err
}

// evict takes a pod away unless a budget forbids it, for which it waits.
func (c *Cluster) evict(ctx context.Context, name string, timeout time.Duration, waiting func(why error)) error {
	limited, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
	defer cancel()
	said := false
	err := every(limited, c.look, func() (bool, error) {
		_, err := c.at(pods).Create(limited, c.eviction(name), metav1.CreateOptions{}, "eviction")
		if err = c.explain("evict pod "+name, err); apierrors.IsTooManyRequests(err) || errors.Is(err, ErrUnreachable) || limited.Err() != nil {
			if !said && limited.Err() == nil {
				said = true
				waiting(err)
			}
			return false, nil
		}
		return err == nil, err
	})
	if errors.Is(err, errTimeout) {
		return &Failure{Timeout: true, Text: fmt.Sprintf("the disruption budget did not let pod %s go within %s", name, timeout)}
	}
	return err
}

// Deletion is what Delete would take away.
type Deletion struct {
	// Objects and Volumes are named as kubectl does.
	Objects, Volumes []string
	all              []Change
	// lost are pods on silent nodes, which would keep the purged volumes and the job's name for ever.
	lost []pod
}

// PlanDelete lists what there is of a job: what was made for it and, with purge,
// the volumes with the servers' state.
func (c *Cluster) PlanDelete(ctx context.Context, job string, purge bool) (*Deletion, error) {
	all, err := c.owned(ctx, oursOf(job))
	if err != nil {
		return nil, err
	}
	d := &Deletion{all: all}
	add := func(r schema.GroupVersionResource, kind, selector string) (names []string, err error) {
		list, err := c.at(r).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			return nil, c.explain("list "+r.Resource, err)
		}
		for _, o := range list.Items {
			if o.GetDeletionTimestamp() != nil {
				continue // it is going
			}
			if err := c.checkOwner(&o); err != nil {
				return nil, err
			}
			ch := Change{Object: manifest.NameOf("v1", kind, o.GetName()), resource: r, apply: &o}
			d.all, names = append(d.all, ch), append(names, ch.Object)
		}
		return names, nil
	}
	if _, err := add(secrets, "Secret", oursOf(job)); err != nil {
		return nil, err
	}
	for _, ch := range d.all {
		d.Objects = append(d.Objects, ch.Object)
	}
	if purge {
		// Volume claims are made by the StatefulSets, and carry their pods' labels.
		if d.Volumes, err = add(claims, "PersistentVolumeClaim", ofJob(job)); err != nil {
			return nil, err
		}
		if d.lost, err = list[pod](ctx, c, pods, job); err != nil {
			return nil, err
		}
		d.lost = slices.DeleteFunc(d.lost, func(p pod) bool { return !p.silent() })
	}
	return d, nil
}

// Delete takes away what was listed.
func (c *Cluster) Delete(ctx context.Context, d *Deletion, report func(object string)) error {
	for _, ch := range d.all {
		if err := c.remove(ctx, ch.resource, ch.apply.GetName(), ch.apply.GetUID()); err != nil {
			return c.explain("delete "+ch.Object, err)
		}
		report(ch.Object)
	}
	for _, p := range d.lost {
		// Without the right, they go with their node.
		if err := c.abandon(ctx, p); err == nil {
			report("pod/" + p.Metadata.Name)
		} else if !apierrors.IsForbidden(err) {
			return err
		}
	}
	return nil
}
