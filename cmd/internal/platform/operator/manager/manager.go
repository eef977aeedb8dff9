//go:build !nooperator

package manager

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/fathom-train/fathom/cmd/internal/platform/operator"
)

const (
	name = "fathom-operator"
	// atOnce is large because an upgrade or a recovery occupies its worker for minutes.
	atOnce = 64
)

// Run reconciles until ctx ends, while it holds a lease in the namespace of the operator's cluster.
func Run(ctx context.Context, o *operator.Operator, options Options) (err error) {
	logger := logr.FromSlogHandler(options.Log.Handler())
	log.SetLogger(logger)
	klog.SetLogger(logger)
	if o.Client, err = dynamic.NewForConfig(o.Cluster.Config()); err != nil {
		return err
	}
	watched := map[string]cache.Config{}
	for _, namespace := range options.Namespaces {
		if _, err := o.Client.Resource(operator.Resource).Namespace(namespace).List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
			return fmt.Errorf("list the TrainingJobs of namespace %s: %w; the chart in deploy/chart installs their definition and the operator's rights", namespace, err)
		}
		watched[namespace] = cache.Config{}
	}
	m, err := manager.New(o.Cluster.Config(), manager.Options{
		Logger: logger, Cache: cache.Options{DefaultNamespaces: watched},
		Metrics: metrics.Options{BindAddress: "0"}, HealthProbeBindAddress: options.Health,
		LeaderElection: true, LeaderElectionID: name, LeaderElectionNamespace: o.Cluster.Namespace(), LeaderElectionReleaseOnCancel: true,
	})
	if err != nil {
		return err
	}
	if err := m.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return err
	}
	recorder := m.GetEventRecorder(name)
	o.Record = func(resource *unstructured.Unstructured, kind, reason, message string) {
		options.Log.Info(reason, "namespace", resource.GetNamespace(), "job", resource.GetName(), "message", message)
		recorder.Eventf(resource.DeepCopy(), nil, kind, reason, "Reconcile", "%s", message)
	}
	jobs := &metav1.PartialObjectMetadata{}
	jobs.SetGroupVersionKind(operator.Kind)
	err = builder.ControllerManagedBy(m).For(jobs, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: atOnce, SkipNameValidation: new(true),
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](time.Second, time.Minute)}).
		Complete(reconcile.Func(func(ctx context.Context, r reconcile.Request) (reconcile.Result, error) {
			after, err := o.Reconcile(ctx, r.NamespacedName)
			if err != nil {
				return reconcile.Result{}, err
			}
			return reconcile.Result{RequeueAfter: after}, nil
		}))
	if err != nil {
		return err
	}
	return m.Start(ctx)
}
