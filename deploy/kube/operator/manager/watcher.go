//go:build !nooperator

package manager

import (
	"context"
	"log/slog"
	"maps"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/fathom-train/fathom/deploy/kube/operator"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// watcher queues the TrainingJobs of several namespaces. The cache of controller-runtime would reconcile none of them while
// one namespace cannot be read.
type watcher struct {
	operator *operator.Operator
	log      *slog.Logger
	// present has the keys of the resources that exist, and readable whether each namespace could last be read.
	present, readable sync.Map
}

func (w *watcher) has(key types.NamespacedName) bool {
	_, found := w.present.Load(key)
	return found
}

func (w *watcher) source(namespaces []string) source.Source {
	return source.Func(func(ctx context.Context, q queue) error {
		client, err := metadata.NewForConfig(w.operator.Cluster.Config())
		if err != nil {
			return err
		}
		for _, namespace := range namespaces {
			go w.informer(client.Resource(operator.Resource).Namespace(namespace), namespace, q).RunWithContext(ctx)
		}
		return nil
	})
}

// informer tries again by itself while its namespace cannot be read, about every half minute.
func (w *watcher) informer(api metadata.ResourceInterface, namespace string, q queue) cache.Controller {
	enqueue := func(object any, present bool) {
		name, err := cache.DeletionHandlingObjectToName(object)
		if err != nil {
			w.log.Error("a TrainingJob has no name", "error", err)
			return
		}
		key := name.AsNamespacedName()
		if present {
			w.present.Store(key, true)
		} else {
			w.present.Delete(key)
		}
		q.Add(reconcile.Request{NamespacedName: key})
	}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ObjectType: &metav1.PartialObjectMetadata{},
		ListerWatcher: &cache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
				all, err := api.List(ctx, o)
				w.note(ctx, namespace, err, q)
				return all, err
			},
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
				changes, err := api.Watch(ctx, o)
				if err == nil { // after a failure, it lists
					w.note(ctx, namespace, nil, q)
				}
				return changes, err
			},
		},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(object any) { enqueue(object, true) },
			DeleteFunc: func(object any) { enqueue(object, false) },
			UpdateFunc: func(before, after any) {
				was, is := before.(metav1.Object), after.(metav1.Object)
				if was.GetUID() != is.GetUID() || was.GetGeneration() != is.GetGeneration() || !maps.Equal(was.GetLabels(), is.GetLabels()) {
					enqueue(after, true)
				}
			},
		},
	})
	return informer
}

// note reports when a namespace is lost or found. One that is found may have the claims of interrupted recoveries.
func (w *watcher) note(ctx context.Context, namespace string, err error, q queue) {
	was, known := w.readable.Swap(namespace, err == nil)
	if ctx.Err() != nil || known && was == (err == nil) {
		return
	}
	w.operator.Metrics.Watched(namespace, err == nil)
	if err != nil {
		w.log.Error("a namespace cannot be watched, and the others go on: create it and upgrade the chart, or take it out of the chart's namespaces",
			"namespace", namespace, "error", err)
		return
	}
	w.log.Info("a namespace is watched", "namespace", namespace)
	jobs, err := w.operator.Interrupted(ctx, namespace)
	if err != nil {
		w.log.Error("the volume claims of interrupted recoveries cannot be found", "namespace", namespace, "error", err)
	}
	for _, name := range jobs {
		q.Add(reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}})
	}
}
