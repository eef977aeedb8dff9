package scale

import (
	"context"
	"log/slog"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// Retire deletes the workers' Jobs of earlier manifests, which kubectl apply leaves behind, until ctx ends. Coordinators that
// do not lead run it too, because the leader may be the last to get the new manifest. acted is as for New.
func (k *Kubernetes) Retire(ctx context.Context, log *slog.Logger, acted func(action, job, target, detail string)) {
	s := New(k, nil, log, acted)
	s.repeat(ctx, "the workers of earlier manifests cannot be removed", func(ctx context.Context) error { return k.retire(ctx, acted) })
}

func (k *Kubernetes) retire(ctx context.Context, acted func(action, job, target, detail string)) error {
	job, _ := manifest.JobOfWorkers(k.job)
	api := k.client.Resource(jobs).Namespace(k.namespace)
	all, err := api.List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/managed-by=fathom,app.kubernetes.io/component=worker,app.kubernetes.io/instance=" + job})
	if err != nil || len(all.Items) < 2 {
		return k.failed("list the Jobs beside", err)
	}
	// The Role names the current Job, and is applied before it. A coordinator that may not read its own Job is outdated.
	if _, err := api.Get(ctx, k.job, metav1.GetOptions{}); apierrors.IsForbidden(err) {
		return nil
	} else if err != nil {
		return k.failed("read the workers' Job", err)
	}
	for _, o := range all.Items {
		if o.GetName() == k.job || o.GetDeletionTimestamp() != nil {
			continue
		}
		if err := api.Delete(ctx, o.GetName(), metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}); err == nil {
			acted("delete workers", job, o.GetName(), "replaced by "+k.job)
		} else if !apierrors.IsNotFound(err) {
			return k.failed("delete "+o.GetName()+", the predecessor of", err)
		}
	}
	return nil
}
