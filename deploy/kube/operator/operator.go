// Package operator does for every TrainingJob resource what a person would do with fathom launch, suspend, recover and
// delete. It only decides when; package launch does the work. Package manager connects it to controller-runtime.
//
// Whatever must survive a restart is in the resource's status. A job's pods never depend on the operator.
package operator

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	// lookEvery is how often the status of a running job is refreshed.
	lookEvery = 5 * time.Second
	// applyEvery is how often a job is applied although it has not changed, which renews its certificates and restores
	// deleted objects. It is also the longest pause between two attempts that fail.
	applyEvery = 5 * time.Minute
	// podsTimeout bounds each wait of an upgrade or a recovery, and callTimeout a look at the coordinators.
	podsTimeout = 15 * time.Minute
	callTimeout = time.Minute
	// restartsMax bounds the restarts and recoveries since the last edit or published model.
	restartsMax = 3
)

// Kind and Resource name TrainingJobs in the API.
var (
	Kind     = schema.FromAPIVersionAndKind(job.APIVersion, job.Kind)
	Resource = Kind.GroupVersion().WithResource("trainingjobs")
)

// Operator reconciles TrainingJobs. Different resources may be reconciled at the same time.
type Operator struct {
	Cluster *launch.Cluster
	Dial    launch.Dialer
	// Explain words an error for people.
	Explain func(error) string
	Now     func() time.Time
	// Defaults are settings of spec.launch for jobs that leave them out.
	Defaults map[string]any
	// Models is a URL below which each job gets a model store, unless it names one; empty: none.
	Models string

	// These are set by the manager. kind is Normal or Warning.
	Metrics *Metrics
	Client  dynamic.Interface
	Record  func(resource *unstructured.Unstructured, kind, reason, message string)

	memories sync.Map // types.NamespacedName to *memory
}

// memory paces the work on one generation of a resource. Losing it only makes the operator apply sooner and recover later.
type memory struct {
	uid        types.UID
	generation int64
	nextApply  time.Time
	backoff    time.Duration
	labels     map[string]string
	// unapplied is why the accepted job is not rolled out, and unserved why its inference servers are not.
	unapplied, unserved error
	lostSince           time.Time
	// pods are those that train, and servers the inference servers.
	pods, servers mistake
	// nextAsk is when the servers are asked next, and loadedBy until when they are expected to load the new model.
	nextAsk, loadedBy time.Time
	serverWarnings    []string
	// cleared says that the removal of the cluster has ended.
	cleared bool
}

// pass is one reconciliation of a resource.
type pass struct {
	*Operator
	*memory
	cluster  *launch.Cluster
	api      dynamic.ResourceInterface
	resource *unstructured.Unstructured
	name     string
	// status is being worked on; stored is what the API server has.
	status, stored status
	// job is that of status.Accepted; nil: none was accepted yet.
	job *request.Job
}

// Reconcile moves a resource toward its spec, and returns when to call it again; 0 means never.
func (o *Operator) Reconcile(ctx context.Context, key types.NamespacedName) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx) // ends the connections to the coordinators
	defer cancel()
	api := o.Client.Resource(Resource).Namespace(key.Namespace)
	// A cached status could be old enough to repeat a recovery.
	resource, err := api.Get(ctx, key.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || err == nil && resource.GetDeletionTimestamp() != nil {
		o.Forget(key)
		return 0, o.in(key.Namespace).Release(ctx, key.Name)
	}
	if err != nil {
		return 0, err
	}
	known, _ := o.memories.LoadOrStore(key, &memory{})
	p := &pass{Operator: o, memory: known.(*memory), cluster: o.Cluster.OnBehalfOf(resource), api: api, resource: resource, name: key.Name}
	if p.differs(resource) {
		*p.memory = memory{uid: resource.GetUID(), generation: resource.GetGeneration(), labels: resource.GetLabels()}
	}
	if err := p.load(); err != nil {
		return 0, err
	}
	switch err = p.run(ctx); {
	case errors.Is(err, errEdited), ctx.Err() != nil:
		return lookEvery, nil
	case err != nil:
		p.status.Warnings = []string{p.explain(err)}
		p.setCondition(conditionReady, false, "Error", p.explain(err))
	}
	switch err := errors.Join(err, p.save(ctx)); {
	case err != nil, p.status.watched(), p.status.ClusterRemoved && !p.cleared:
		return lookEvery, err
	case p.status.Serving != nil || p.waitsForKeys():
		return max(lookEvery, p.nextAsk.Sub(p.Now())), nil
	case p.cleared && !p.edited() && p.status.NextTraining == nil: // finished jobs pile up, and must cost nothing
		return 0, nil
	}
	return max(lookEvery, p.nextApply.Sub(p.Now())), nil
}

// Forget drops what is known of a resource that is gone.
func (o *Operator) Forget(key types.NamespacedName) {
	o.memories.Delete(key)
	o.Metrics.forget(key)
}

// Interrupted returns the jobs of a namespace whose recovery is not complete. Their resources may have been deleted since.
func (o *Operator) Interrupted(ctx context.Context, namespace string) ([]string, error) {
	return o.in(namespace).Held(ctx)
}

// in returns a namespace on behalf of no resource.
func (o *Operator) in(namespace string) *launch.Cluster {
	return o.Cluster.OnBehalfOf(&metav1.ObjectMeta{Namespace: namespace})
}

func (m *memory) differs(resource *unstructured.Unstructured) bool {
	return resource.GetUID() != m.uid || resource.GetGeneration() != m.generation || !maps.Equal(resource.GetLabels(), m.labels)
}

func (p *pass) run(ctx context.Context) (err error) {
	if p.status.Accepted != "" {
		if p.job, err = p.readAccepted(); err != nil {
			return err
		}
	}
	if p.status.Phase == phaseRecovering { // it was interrupted
		return p.recover(ctx)
	}
	if p.status.Phase == "" { // an earlier resource of this name may have been deleted during its recovery
		if err := p.cluster.Release(ctx, p.name); err != nil {
			return err
		}
	}
	if !p.Now().Before(p.nextApply) {
		if err := p.apply(ctx); err != nil {
			return err
		}
	}
	if p.status.StartTime == nil {
		p.status.Warnings = nil
		return p.watchServers(ctx)
	}
	ended := p.status.ended()
	err = errors.Join(p.tend(ctx), p.watchServers(ctx))
	if p.status.ended() && !ended && p.edited() { // the edit has waited for this
		p.nextApply = time.Time{}
	}
	if next := p.nextTraining(); p.status.ended() && p.backoff == 0 && !next.IsZero() && next.Before(p.nextApply) {
		p.nextApply = next
	}
	return err
}

var errEdited = errors.New("the resource has changed")

// whileCurrent returns a context that ends when the resource is edited or deleted, so that a correction need not wait for an
// upgrade that cannot succeed.
func (p *pass) whileCurrent(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	began := *p.memory
	go func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			// Whoever uses the context meets any other error itself.
			if now, err := p.api.Get(ctx, p.name, metav1.GetOptions{}); apierrors.IsNotFound(err) || err == nil && began.differs(now) {
				cancel(errEdited)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}
