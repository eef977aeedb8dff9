package launch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

// State is how a job's pods are.
type State struct {
	Components []Component
	// Ready: all pods are as wanted, and the workers run or have ended.
	Ready bool
	// Done: the workers have ended, because the job has.
	Done bool
	// Suspended: the workers were taken away; nothing trains.
	Suspended bool
	// Failed is why the workers ended without the job being done; empty: they did
	// not. Input reports whether the job or its data is at fault.
	Failed string
	Input  bool

	// OnePod: the job's processes share the pod of the workers' Job.
	OnePod bool
	// Mistake is why pods do not run although no node is lost, such as a wrong image, a missing secret, a quota or a request that
	// fits no node; empty: nothing is known. Hopeless says that a larger cluster would not help.
	Mistake  string
	Hopeless bool

	pods []pod
	sets []set // of the Components, in any order
	// refused are the names of the sets that Kubernetes does not let make pods.
	refused  []string
	deleting bool // somebody deletes the coordinators
}

// Over reports whether the Job of the workers is over, well or not: it never makes pods
// again.
func (s State) Over() bool { return s.Done || s.Failed != "" }

// errNothing is part of the error when there is nothing of a job.
var errNothing = fmt.Errorf("%w", ErrRefused)

// Component is one kind of pods of a job.
type Component struct {
	Name  string `json:"component"`
	Pool  string `json:"pool,omitempty"` // of servers
	Want  int    `json:"pods"`
	Ready int    `json:"ready"`
	// Text says what is amiss, or how it is.
	Text string `json:"state"`
}

// Label names the component and its pool.
func (c Component) Label() string {
	if c.Pool == "" {
		return c.Name
	}
	return c.Name + " " + c.Pool
}

// pod is what is read of a pod.
type pod struct {
	// Metadata.DeletionTimestamp is when the grace period of a deleted pod ends.
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		NodeName   string  `json:"nodeName"`
		Containers []image `json:"containers"`
	} `json:"spec"`
	Status struct {
		Phase      string             `json:"phase"`
		Reason     string             `json:"reason"`
		Message    string             `json:"message"`
		Conditions []metav1.Condition `json:"conditions"`
		Containers []container        `json:"containerStatuses"`
	} `json:"status"`
}

type image struct {
	Image string `json:"image"`
}

type container struct {
	Name         string         `json:"name"`
	RestartCount int64          `json:"restartCount"`
	State        containerState `json:"state"`
	LastState    containerState `json:"lastState"`
}

type containerState struct {
	Waiting *struct {
		Reason  string `json:"reason"`
		Message string `json:"message"`
	} `json:"waiting"`
	Terminated *struct {
		ExitCode int64  `json:"exitCode"`
		Reason   string `json:"reason"`
		Message  string `json:"message"`
	} `json:"terminated"`
}

func (p *pod) component() string { return p.Metadata.Labels[componentLabel] }
func (p *pod) pool() string      { return p.Metadata.Labels[manifest.PoolLabel] }

// coordinates reports whether the pod has a coordinator.
func (p *pod) coordinates() bool {
	return p.component() == "coordinator" || p.Metadata.Labels[manifest.OnePodLabel] != ""
}

func (p *pod) runs(name string) bool { return slices.Contains(p.Spec.Containers, image{name}) }

func (p *pod) condition(name string) *metav1.Condition {
	return cmp.Or(meta.FindStatusCondition(p.Status.Conditions, name), &metav1.Condition{})
}

func (p *pod) ready() bool {
	return p.Metadata.DeletionTimestamp == nil && p.condition("Ready").Status == "True"
}

// crashes is how often a container must have died before it counts as one that
// will not come up: the first time it may have been early.
const crashes = 3

// trouble says why a pod is not ready, in a few words, and whether waiting
// longer is no use. A pod that is only starting is in no trouble.
func (p *pod) trouble() (reason string, hopeless bool) {
	if p.silent() {
		return "node " + p.Spec.NodeName + " does not respond", false
	}
	if p.Status.Phase == "Failed" {
		return strings.Trim("failed: "+p.Status.Reason+" "+p.Status.Message, ": "), false // its owner makes another
	}
	for _, c := range p.Status.Containers {
		if t := c.LastState.Terminated; t != nil && c.RestartCount > 0 {
			reason = fmt.Sprintf("crashed %d times, last with exit code %d (%s)", c.RestartCount, t.ExitCode, t.Reason)
		}
		if t := c.State.Terminated; t != nil && t.ExitCode != 0 {
			reason = fmt.Sprintf("exit code %d (%s)", t.ExitCode, t.Reason)
		}
		w := c.State.Waiting
		if w == nil {
			continue
		}
		switch w.Reason {
		case "ContainerCreating", "PodInitializing", "":
		case "CrashLoopBackOff":
			return reason, c.RestartCount >= crashes
		case "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull":
			return w.Reason + ": " + w.Message, true
		default:
			return strings.TrimSuffix(w.Reason+": "+w.Message, ": "), false
		}
	}
	if s := p.condition("PodScheduled"); s.Status == "False" {
		why, _, _ := strings.Cut(s.Message, ". ") // the rest is about preemption
		return s.Reason + ": " + why, false
	}
	return reason, false
}

// set is what is read of a StatefulSet and of the workers' Job.
type set struct {
	Kind     string            `json:"kind"`
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		Replicas    *int64 `json:"replicas"`
		Parallelism *int64 `json:"parallelism"`
		Suspend     bool   `json:"suspend"`
		// VolumeClaimTemplates say how large the volumes of a StatefulSet are.
		VolumeClaimTemplates []struct {
			Spec struct {
				Resources struct {
					Requests map[string]string `json:"requests"`
				} `json:"resources"`
			} `json:"spec"`
		} `json:"volumeClaimTemplates"`
	} `json:"spec"`
	Status struct {
		ObservedGeneration int64              `json:"observedGeneration"`
		Replicas           int64              `json:"replicas"`
		ReadyReplicas      int64              `json:"readyReplicas"`
		UpdatedReplicas    int64              `json:"updatedReplicas"`
		CurrentRevision    string             `json:"currentRevision"`
		UpdateRevision     string             `json:"updateRevision"`
		Ready              int64              `json:"ready"`
		Succeeded          int64              `json:"succeeded"`
		Conditions         []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

// State looks at the job's pods. A job of which there is nothing is an error.
func (c *Cluster) State(ctx context.Context, job string) (State, error) {
	var s State
	// The sets first: pods that are then found missing are not yet made.
	sets, err := list[set](ctx, c, statefulSets, job)
	if err != nil {
		return s, err
	}
	workers, err := list[set](ctx, c, jobs, job)
	if err != nil {
		return s, err
	}
	if s.pods, err = list[pod](ctx, c, pods, job); err != nil {
		return s, err
	}
	if len(sets) == 0 && len(workers) == 0 {
		return s, fmt.Errorf("%w: namespace %s has nothing of a job %s", errNothing, c.namespace, job)
	}
	slices.SortFunc(s.pods, func(a, b pod) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	slices.SortFunc(sets, func(a, b set) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	s.Ready = true
	for _, set := range sets {
		s.addServers(set)
	}
	// Etcd comes before what needs it.
	slices.SortStableFunc(s.Components, func(a, b Component) int { return rank(a.Name) - rank(b.Name) })
	for _, w := range workers {
		s.addWorkers(w)
		s.OnePod = s.OnePod || w.Metadata.Labels[manifest.OnePodLabel] != ""
	}
	s.sets = slices.Concat(sets, workers)
	return s, c.diagnose(ctx, job, &s)
}

// Launched returns the job as it was launched, in JSON, and how many servers it
// has now by pool; nil when there is no such job.
func (c *Cluster) Launched(ctx context.Context, job string) (spec []byte, servers map[string]int, err error) {
	config, err := c.jobConfig(ctx, job)
	if err != nil || config == nil {
		return nil, nil, err
	}
	sets, err := list[set](ctx, c, statefulSets, job)
	if err != nil {
		return nil, nil, err
	}
	servers = map[string]int{}
	for _, s := range sets {
		if s.Metadata.Labels[componentLabel] == "ps" {
			servers[s.Metadata.Labels[manifest.PoolLabel]] = s.want()
		}
	}
	return []byte(config[manifest.JobFile]), servers, nil
}

// jobConfig is what the ConfigMap of a launched job has; nil: there is none.
func (c *Cluster) jobConfig(ctx context.Context, job string) (map[string]string, error) {
	o, err := c.at(configMaps).Get(ctx, manifest.JobConfig(job), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, c.explain("look at the launched job", err)
	}
	data, _, err := unstructured.NestedStringMap(o.Object, "data")
	if err != nil {
		return nil, fmt.Errorf("configmap/%s: %w", o.GetName(), err)
	}
	return data, nil
}

// want is how many pods a StatefulSet or a Job is to have.
func (s set) want() int {
	return int(*cmp.Or(s.Spec.Replicas, s.Spec.Parallelism, new(int64(1))))
}

// is reports whether the set has the pods of a component.
func (s set) is(c Component) bool {
	return s.Metadata.Labels[componentLabel] == c.Name && s.Metadata.Labels[manifest.PoolLabel] == c.Pool
}

func rank(component string) int {
	return slices.Index([]string{"etcd", "coordinator", "ps", "worker"}, component)
}

func (s *State) addServers(set set) {
	want := int64(set.want())
	c := Component{Name: set.Metadata.Labels[componentLabel], Pool: set.Metadata.Labels[manifest.PoolLabel], Want: set.want(), Ready: int(set.Status.ReadyReplicas)}
	settled := set.Status.ObservedGeneration >= set.Metadata.Generation
	rolls := set.Status.CurrentRevision != set.Status.UpdateRevision // else there is one version only
	s.deleting = s.deleting || c.Name == "coordinator" && set.Metadata.DeletionTimestamp != nil
	switch {
	case settled && set.Status.ReadyReplicas == want && (!rolls || set.Status.UpdatedReplicas == want):
		c.Text = "ready"
	case settled && set.Status.ReadyReplicas == want:
		c.Text = fmt.Sprintf("%d of %d are of the new version", set.Status.UpdatedReplicas, want)
	default:
		c.Text = s.amiss(c)
	}
	s.Ready = s.Ready && c.Text == "ready"
	s.Components = append(s.Components, c)
}

func (s *State) addWorkers(job set) {
	want := int64(job.want())
	c := Component{Name: job.Metadata.Labels[componentLabel], Want: int(want), Ready: int(job.Status.Ready)}
	running := job.Status.Ready + job.Status.Succeeded
	switch f := cmp.Or(conditionOf(job, "Failed"), conditionOf(job, "FailureTarget")); {
	case conditionOf(job, "Complete") != nil || conditionOf(job, "SuccessCriteriaMet") != nil:
		s.Done, c.Text = true, "done"
	case f != nil:
		s.Failed, s.Input = f.Message, f.Reason == "PodFailurePolicy" && !strings.Contains(f.Message, "exit code 75 ")
		c.Text = "failed: " + f.Reason
	case job.Spec.Suspend:
		s.Suspended, c.Text = true, "suspended"
	case running >= want:
		c.Text = "running"
	default:
		c.Text = s.amiss(c)
	}
	s.Ready = s.Ready && (s.Done || s.Suspended || running >= want)
	s.Components = append(s.Components, c)
}

// conditionOf returns a condition that holds, or nil.
func conditionOf(s set, name string) *metav1.Condition {
	if !meta.IsStatusConditionTrue(s.Status.Conditions, name) {
		return nil
	}
	return meta.FindStatusCondition(s.Status.Conditions, name)
}

// Summary says which components are not ready, and why.
func (s State) Summary() string {
	var parts []string
	for _, c := range s.Components {
		if !c.settled() {
			parts = append(parts, fmt.Sprintf("%s %d/%d %s", c.Label(), c.Ready, c.Want, c.Text))
		}
	}
	return strings.Join(parts, ", ")
}

// podsOf returns the pods of a component, by name.
func (s State) podsOf(c Component) []pod {
	return slices.DeleteFunc(slices.Clone(s.pods), func(p pod) bool { return p.component() != c.Name || p.pool() != c.Pool })
}

// HasEtcdMajority reports whether most members of the job's own etcd are ready, or it has none.
func (s State) HasEtcdMajority() bool {
	return !slices.ContainsFunc(s.Components, func(c Component) bool { return c.Name == "etcd" && 2*c.Ready <= c.Want })
}

// amiss says what the pods of a component wait for.
func (s *State) amiss(c Component) string {
	for _, p := range s.podsOf(c) {
		if reason, _ := p.trouble(); reason != "" && !p.ready() {
			return p.Metadata.Name + ": " + reason
		}
	}
	return "starting"
}

// list reads the job's objects of a resource, as structs of what is needed.
func list[T any](ctx context.Context, c *Cluster, r schema.GroupVersionResource, job string) ([]T, error) {
	return listBy[T](ctx, c, r, ofJob(job))
}

func listBy[T any](ctx context.Context, c *Cluster, r schema.GroupVersionResource, selector string) ([]T, error) {
	found, err := c.at(r).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, c.explain("list "+r.Resource, err)
	}
	all := make([]T, len(found.Items))
	for i, o := range found.Items {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &all[i]); err != nil {
			return nil, fmt.Errorf("read %s/%s: %w", r.Resource, o.GetName(), err)
		}
	}
	return all, nil
}
