package launch

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// lookEvery is how often a state that is waited for is looked at. A job has few
// objects, and looking survives what ends a watch.
const lookEvery = time.Second

// Apply does what the plan says, in its order, and reports every change. What
// was done before an error stays.
func (c *Cluster) Apply(ctx context.Context, p *Plan, report func(Change)) error {
	for _, ch := range p.Changes {
		var err error
		switch ch.Action {
		case Pruned:
			err = c.remove(ctx, ch.resource, ch.apply.GetName(), ch.apply.GetUID())
		case Replaced:
			report(Change{Object: ch.Object, Action: Awaited})
			err = c.replace(ctx, &ch, p.force)
		default: // also what is unchanged, so that its fields are ours
			_, err = c.applyOne(ctx, &ch, p.force, false)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s: %w", ch.Object, context.Cause(ctx))
		}
		if err != nil {
			return c.refusal(ch.Object, err)
		}
		report(ch)
	}
	return nil
}

// replace deletes an object and creates it again. Fields of other field managers are
// copied to the new object, and their ownership is handed back.
func (c *Cluster) replace(ctx context.Context, ch *Change, force bool) error {
	if err := c.removeAndWait(ctx, ch.resource, ch.apply.GetName()); err != nil {
		return err
	}
	for _, v := range ch.unused {
		if err := c.removeAndWait(ctx, claims, v.Metadata.Name); err != nil {
			return err
		}
	}
	whole := *ch
	whole.apply = ch.apply.DeepCopy()
	for _, spec := range ch.kept {
		for field, value := range spec {
			if err := unstructured.SetNestedField(whole.apply.Object, value, "spec", field); err != nil {
				return err
			}
		}
	}
	if _, err := c.applyOne(ctx, &whole, force, false); err != nil || len(ch.kept) == 0 {
		return err
	}
	for who, spec := range ch.kept {
		theirs := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
		theirs.SetAPIVersion(ch.apply.GetAPIVersion())
		theirs.SetKind(ch.apply.GetKind())
		theirs.SetName(ch.apply.GetName())
		if _, err := c.at(ch.resource).Apply(ctx, theirs.GetName(), theirs, metav1.ApplyOptions{FieldManager: who}); err != nil {
			return err
		}
	}
	_, err := c.applyOne(ctx, ch, force, false)
	return err
}

// remove deletes an object, if it is still the one that was looked at; the pods
// of a set go before it, so that its end is theirs.
func (c *Cluster) remove(ctx context.Context, r schema.GroupVersionResource, name string, uid types.UID) error {
	policy := metav1.DeletePropagationBackground
	if r == jobs || r == statefulSets {
		policy = metav1.DeletePropagationForeground
	}
	o := metav1.DeleteOptions{PropagationPolicy: &policy}
	if uid != "" {
		o.Preconditions = &metav1.Preconditions{UID: &uid}
	}
	err := c.at(r).Delete(ctx, name, o)
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// removedMax is how long the pods of a deleted object may take to end: far more than they
// are given.
const removedMax = 15 * time.Minute

// removeAndWait deletes an object and returns when its pods are gone, too.
func (c *Cluster) removeAndWait(ctx context.Context, r schema.GroupVersionResource, name string) error {
	if err := c.remove(ctx, r, name, ""); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, removedMax, fmt.Errorf(
		"%s %s was deleted %v ago, and its pods are still there: one on a node that is lost goes with the node, or by kubectl delete pod --force", r.Resource, name, removedMax))
	defer cancel()
	return every(ctx, c.look, func() (bool, error) {
		_, err := c.at(r).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return true, nil
		}
		if ctx.Err() != nil {
			return false, nil // every tells the cause
		}
		return false, err
	})
}

// every calls f until it is done, fails, or ctx ends.
func every(ctx context.Context, pause time.Duration, f func() (done bool, err error)) error {
	tick := time.Tick(pause)
	for {
		if done, err := f(); done || err != nil {
			return err
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// patchMetadata changes one member of an object's metadata.
func (c *Cluster) patchMetadata(ctx context.Context, r schema.GroupVersionResource, name string, how types.PatchType, member string, value any) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{member: value}})
	if err == nil {
		_, err = c.at(r).Patch(ctx, name, how, patch, metav1.PatchOptions{})
	}
	return err
}
