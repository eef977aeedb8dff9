//go:build !nooperator

package manager

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/fathom-train/fathom/deploy/kube/operator"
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
	if installed, err := o.Cluster.Has(ctx, operator.Kind.GroupVersion().String(), operator.Kind.Kind); err != nil || !installed {
		return cmp.Or(err, errors.New("the cluster does not know TrainingJobs: the chart in deploy/chart installs their definition and the operator's rights"))
	}
	// Tests run several operators in one process, so the library's global registry will not do.
	registry := prometheus.NewRegistry()
	o.Metrics = operator.NewMetrics(registry)
	m, err := manager.New(o.Cluster.Config(), manager.Options{
		Logger: logger, Metrics: metrics.Options{BindAddress: "0"}, HealthProbeBindAddress: options.Health,
		LeaderElection: true, LeaderElectionID: options.Lease, LeaderElectionNamespace: o.Cluster.Namespace(), LeaderElectionReleaseOnCancel: true,
	})
	if err != nil {
		return err
	}
	if err := m.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return err
	}
	if options.Metrics != "" {
		mux := http.NewServeMux()
		mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
		if err := m.Add(&manager.Server{Name: "metrics", Server: &http.Server{Addr: options.Metrics, Handler: mux, ReadHeaderTimeout: time.Minute}}); err != nil {
			return err
		}
	}
	recorder := m.GetEventRecorder(name)
	o.Record = func(resource *unstructured.Unstructured, kind, reason, message string) {
		options.Log.Info(reason, "namespace", resource.GetNamespace(), "job", resource.GetName(), "message", message)
		recorder.Eventf(resource.DeepCopy(), nil, kind, reason, "Reconcile", "%s", message)
	}
	w := &watcher{operator: o, log: options.Log}
	err = builder.ControllerManagedBy(m).Named(name).WatchesRawSource(w.source(options.Namespaces)).
		WithOptions(controller.Options{MaxConcurrentReconciles: atOnce, SkipNameValidation: new(true),
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](time.Second, time.Minute)}).
		Complete(reconcile.Func(func(ctx context.Context, r reconcile.Request) (reconcile.Result, error) {
			after, err := o.Reconcile(ctx, r.NamespacedName)
			if err != nil && !w.has(r.NamespacedName) && apierrors.IsForbidden(err) { // the rights have gone with the namespace
				o.Forget(r.NamespacedName)
				return reconcile.Result{}, nil
			}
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
