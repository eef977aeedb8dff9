package launch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto"
)

// manager is in whose name fields are applied.
const manager = "fathom"

// Action is what becomes of an object.
type Action string

// The actions.
const (
	Created    Action = "created"
	Configured Action = "configured"
	Unchanged  Action = "unchanged"
	// Replaced: the object is deleted and made again. Only workers' Jobs and sets without
	// volumes are, which hold nothing, and what is being deleted anyway.
	Replaced Action = "replaced"
	// Awaited comes before Replaced: the old one is not gone yet.
	Awaited Action = "waits for the old one to go"
	// Pruned: the job no longer has it.
	Pruned Action = "pruned"
)

// Change is what applying does to one object.
type Change struct {
	Object string // such as statefulset.apps/quickstart-ps
	Action Action
	// Note says what is special about it; empty: nothing.
	Note string
	// After is the object as the cluster would have it; nil when pruned.
	After map[string]any

	before   map[string]any
	resource schema.GroupVersionResource
	apply    *unstructured.Unstructured
	kept     kept
	// unused are the claims that go with a StatefulSet that is replaced.
	unused []claim
	live   bool // the object exists, and is not being deleted
	// upgrades: the pods get another image, or were stopped for an upgrade that did not end.
	upgrades bool
}

// Plan is what a launch would do, as the cluster itself said.
type Plan struct {
	Changes []Change
	force   bool
	failed  *proto.JobStatus // see Retry
}

// Plan asks the cluster what applying the objects would do, without doing it,
// and finds what is there of the job but not among the objects. All that is
// wrong with any object is in the error. force takes over fields that belong to
// others.
func (c *Cluster) Plan(ctx context.Context, job string, objects []manifest.Object, force bool) (*Plan, error) {
	there, err := c.owned(ctx, oursOf(job))
	if err != nil {
		return nil, err
	}
	return c.planOver(ctx, job, there, objects, force)
}

// planOver is Plan, which prunes those of some objects that are no longer wanted.
func (c *Cluster) planOver(ctx context.Context, job string, pruned []Change, objects []manifest.Object, force bool) (*Plan, error) {
	p := &Plan{force: force}
	var faults []error
	for _, o := range objects {
		change, err := c.planOne(ctx, job, o, force)
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, ErrUnreachable) {
				return nil, err
			}
			faults = append(faults, err)
			continue
		}
		p.Changes = append(p.Changes, change)
	}
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}
	for _, rendered := range p.Changes {
		pruned = slices.DeleteFunc(pruned, func(ch Change) bool { return ch.Object == rendered.Object })
	}
	p.Changes = append(p.Changes, pruned...)
	return p, nil
}

// Changed reports whether applying changes anything.
func (p *Plan) Changed() bool {
	return slices.ContainsFunc(p.Changes, func(c Change) bool { return c.Action != Unchanged })
}

// First reports whether the job has no objects yet.
func (p *Plan) First() bool {
	return !slices.ContainsFunc(p.Changes, func(c Change) bool { return c.live })
}

// ReplaceWorkers has the Job of the workers that is there recreated. One that is
// over never makes pods again.
func (p *Plan) ReplaceWorkers(why string) {
	for i, ch := range p.Changes {
		if ch.resource == jobs && ch.before != nil && (ch.Action == Unchanged || ch.Action == Configured) {
			p.Changes[i] = ch.replaced(why)
		}
	}
}

func (c *Cluster) planOne(ctx context.Context, job string, o manifest.Object, force bool) (Change, error) {
	wanted, err := plain(o)
	if err != nil {
		return Change{}, err
	}
	wanted.SetOwnerReferences(append(wanted.GetOwnerReferences(), c.owners...))
	ch := Change{Object: manifest.NameOf(wanted.GetAPIVersion(), wanted.GetKind(), wanted.GetName()), apply: wanted}
	r, found, err := c.resource(ctx, wanted.GetAPIVersion(), wanted.GetKind())
	if err != nil {
		return ch, err
	}
	if !found {
		return ch, fmt.Errorf("%s: %w: the cluster does not know this kind", ch.Object, ErrRefused)
	}
	ch.resource = r
	live, err := c.at(r).Get(ctx, wanted.GetName(), metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return ch, c.explain("look at "+ch.Object, err)
	}
	if exists := err == nil; exists {
		labels := live.GetLabels()
		if !force && (labels[ownerLabel] != owner || labels[instanceLabel] != job) {
			return ch, fmt.Errorf("%s: %w: it exists and was not made for job %s; give the job another name, or take the object over with --force-conflicts", ch.Object, ErrRefused, job)
		}
		ch.before = settled(live)
		if live.GetDeletionTimestamp() != nil {
			return ch.replaced("the one before is being deleted"), nil
		}
		ch.live = true
		ch.upgrades = imageOf(live.Object) != imageOf(wanted.Object) || otherOwner(live, "suspend") == upgradeManager
		ch.kept, ch.Note = keepScaled(live, wanted, force)
	}
	after, err := c.applyOne(ctx, &ch, force, true)
	if ch.live && r == statefulSets && fixedInSet(err) {
		unused, listErr := c.unused(ctx, job, live)
		if listErr != nil || len(unused) > 0 {
			ch.unused = unused
			return ch.replaced("its volumes cannot be changed in place, and it has not got any yet"), listErr
		}
	}
	switch {
	case err == nil:
		ch.After = settled(after)
	case ch.before != nil && r == jobs && immutable(err):
		return ch.replaced("its pods cannot be changed in place"), nil
	case ch.before == nil && wanted.GetKind() == "RoleBinding" && apierrors.IsNotFound(err):
		// The Role it names is made before it, but not in a dry run.
		ch.After = wanted.Object
	default:
		return ch, c.refusal(ch.Object, err)
	}
	switch {
	case ch.before == nil:
		ch.Action = Created
	case reflect.DeepEqual(ch.before, ch.After):
		ch.Action = Unchanged
	default:
		ch.Action = Configured
	}
	return ch, nil
}

// replaced is the change when the object is deleted and made again.
func (ch Change) replaced(why string) Change {
	if ch.Action = Replaced; ch.Note != "" {
		why += "; " + ch.Note
	}
	ch.Note = why
	// What the cluster would fill in is not known, so only what is ours shows.
	ch.before = project(ch.before, ch.apply.Object).(map[string]any)
	ch.After = ch.apply.Object
	return ch
}

func (c *Cluster) applyOne(ctx context.Context, ch *Change, force, dry bool) (*unstructured.Unstructured, error) {
	o := metav1.ApplyOptions{FieldManager: manager, Force: force || c.owners != nil} // a resource overrules changes by hand
	if dry {
		o.DryRun = []string{metav1.DryRunAll}
	}
	return c.at(ch.resource).Apply(ctx, ch.apply.GetName(), ch.apply, o)
}

// refusal says why an object cannot be applied: for a conflict field by field.
func (c *Cluster) refusal(object string, err error) error {
	var faults []error
	for _, cause := range causesOf(err) {
		if apierrors.IsConflict(err) && cause.Type == metav1.CauseTypeFieldManagerConflict {
			faults = append(faults, fmt.Errorf("%s: %w: %s: %s", object, ErrRefused, cause.Field, cause.Message))
		}
	}
	if len(faults) > 0 {
		return errors.Join(append(faults, errors.New("--force-conflicts takes over what belongs to others"))...)
	}
	if fixedInSet(err) {
		remedy := "fathom delete (the volumes stay) and another launch"
		if c.owners != nil {
			remedy = "new pods and volumes: undo it, or wait until the job has ended"
		}
		err = fmt.Errorf("%w\nsuch a change needs %s", err, remedy)
	}
	if strings.Contains(err.Error(), "failed to create typed patch object") { // the API calls it an internal error
		return fmt.Errorf("%s: %w: %w\nlook for this field in your --patch files", object, ErrRefused, err)
	}
	return c.explain(object, err)
}

func causesOf(err error) []metav1.StatusCause {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	return status.Status().Details.Causes
}

// immutable reports whether an object was refused only because of fields that
// cannot change any more.
func immutable(err error) bool {
	causes := causesOf(err)
	return apierrors.IsInvalid(err) && len(causes) > 0 && !slices.ContainsFunc(causes, func(c metav1.StatusCause) bool {
		return !strings.Contains(c.Message, "immutable")
	})
}

// fixedInSet is immutable for a StatefulSet too, which words it in another way.
func fixedInSet(err error) bool {
	return immutable(err) || apierrors.IsInvalid(err) && strings.Contains(err.Error(), "updates to statefulset spec")
}

// scaled are the fields of a workers' Job that Scale and the coordinator change.
var scaled = []string{"parallelism", "completions"}

// kept are fields of the spec that somebody else has set, by their name.
type kept map[string]map[string]any

// keepScaled leaves out of the wanted Job the number of workers if somebody
// else has set it since, unless it is forced, and says so. What was left out and
// whether the Job is suspended must outlast its replacement.
func keepScaled(live, wanted *unstructured.Unstructured, force bool) (k kept, note string) {
	if live.GetKind() != "Job" {
		return nil, ""
	}
	k = kept{}
	keep := func(field string) (value any, who string) {
		if who = otherOwner(live, field); who != "" {
			value, _, _ = unstructured.NestedFieldCopy(live.Object, "spec", field) // it has an owner, so it is there
			if k[who] == nil {
				k[who] = map[string]any{}
			}
			k[who][field] = value
			unstructured.RemoveNestedField(wanted.Object, "spec", field)
		}
		return value, who
	}
	var notes []string
	if !force {
		for _, field := range scaled {
			if n, who := keep(field); who != "" && field == scaled[0] {
				notes = append(notes, fmt.Sprintf("keeps %v workers, as set by %s", n, who))
			}
		}
		// An idle follower's coordinator owns only one of the two, and Kubernetes changes completions only along with it.
		if spec, _ := wanted.Object["spec"].(map[string]any); len(notes) > 0 && spec["completions"] != nil {
			spec["completions"], _, _ = unstructured.NestedFieldCopy(live.Object, "spec", "completions") // an Indexed Job has it
		}
	}
	suspended, _, _ := unstructured.NestedBool(live.Object, "spec", "suspend") // decoded by the client, so a bool
	// A queue suspends the Jobs in it itself, and an upgrade only for a while.
	if suspended && wanted.GetLabels()[manifest.QueueLabel] == "" && otherOwner(live, "suspend") != upgradeManager {
		if _, who := keep("suspend"); who != "" {
			notes = append(notes, "stays suspended, as set by "+who)
		}
	}
	return k, strings.Join(notes, "; ")
}

// otherOwner names who else than launch owns a field of the spec.
func otherOwner(o *unstructured.Unstructured, field string) string {
	for _, m := range o.GetManagedFields() {
		if m.Manager == manager && m.Operation == metav1.ManagedFieldsOperationApply || m.FieldsV1 == nil {
			continue
		}
		var fields struct {
			Spec map[string]json.RawMessage `json:"f:spec"`
		}
		if json.Unmarshal(m.FieldsV1.GetRawBytes(), &fields) == nil && fields.Spec["f:"+field] != nil {
			return m.Manager
		}
	}
	return ""
}

type kind struct{ version, kind string }

// prunable are the kinds that a job may have objects of; nothing else is ever
// pruned or deleted with the job.
var prunable = []kind{
	{"monitoring.coreos.com/v1", "PodMonitor"}, {"batch/v1", "Job"}, {"apps/v1", "StatefulSet"},
	{"networking.k8s.io/v1", "Ingress"}, {"networking.k8s.io/v1", "NetworkPolicy"}, {"policy/v1", "PodDisruptionBudget"}, {"v1", "Service"},
	{"cert-manager.io/v1", "Certificate"}, {"v1", "ConfigMap"},
	{"rbac.authorization.k8s.io/v1", "RoleBinding"}, {"rbac.authorization.k8s.io/v1", "Role"}, {"v1", "ServiceAccount"},
}

// owned lists the objects of a selector, of some kinds and the prunable ones, in the order in which to delete them.
func (c *Cluster) owned(ctx context.Context, selector string, kinds ...kind) ([]Change, error) {
	var all []Change
	for _, k := range slices.Concat(kinds, prunable) {
		r, found, err := c.resource(ctx, k.version, k.kind)
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}
		list, err := c.at(r).List(ctx, metav1.ListOptions{LabelSelector: selector})
		if apierrors.IsForbidden(err) {
			continue // then none of it was made in this user's name
		}
		if err != nil {
			return nil, c.explain("list "+r.Resource, err)
		}
		for _, o := range list.Items {
			if err := c.checkOwner(&o); err != nil {
				return nil, err
			}
			if len(o.GetOwnerReferences()) > 0 && !c.owns(&o) || o.GetDeletionTimestamp() != nil {
				continue // it goes with its owner, or is going
			}
			all = append(all, Change{Object: manifest.NameOf(k.version, k.kind, o.GetName()), Action: Pruned, before: settled(&o), resource: r, apply: &o})
		}
	}
	return all, nil
}

// Diff returns the plan as one text in the unified form.
func (p *Plan) Diff() (string, error) {
	var b strings.Builder
	for _, ch := range p.Changes {
		if ch.Action == Unchanged {
			if ch.Note != "" && p.Changed() { // it may be what somebody wanted to change
				fmt.Fprintf(&b, "# %s %s: %s\n", ch.Object, ch.Action, ch.Note)
			}
			continue
		}
		before, err := asYAML(ch.before)
		if err != nil {
			return "", err
		}
		after, err := asYAML(ch.After)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "# %s %s", ch.Object, ch.Action)
		if ch.Note != "" {
			fmt.Fprintf(&b, ": %s", ch.Note)
		}
		b.WriteString("\n" + udiff.Unified("live/"+ch.Object, "job/"+ch.Object, before, after))
	}
	return b.String(), nil
}

func asYAML(o map[string]any) (string, error) {
	if o == nil {
		return "", nil
	}
	text, err := yaml.Marshal(o)
	return string(text), err
}

// plain turns a rendered object into what the client takes: maps, lists and
// 64-bit numbers.
func plain(o manifest.Object) (*unstructured.Unstructured, error) {
	text, err := json.Marshal(o)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", o.Name(), err)
	}
	u := &unstructured.Unstructured{}
	if err := u.UnmarshalJSON(text); err != nil {
		return nil, fmt.Errorf("encode %s: %w", o.Name(), err)
	}
	return u, nil
}

// settled is an object without what changes by itself.
func settled(o *unstructured.Unstructured) map[string]any {
	o = o.DeepCopy()
	unstructured.RemoveNestedField(o.Object, "status")
	for _, f := range []string{"managedFields", "resourceVersion", "generation", "uid", "creationTimestamp"} {
		unstructured.RemoveNestedField(o.Object, "metadata", f)
	}
	return o.Object
}

// project keeps of a value what the form has, too.
func project(value, form any) any {
	switch f := form.(type) {
	case map[string]any:
		v, ok := value.(map[string]any)
		if !ok {
			return value
		}
		kept := map[string]any{}
		for k, inner := range f {
			if have, ok := v[k]; ok {
				kept[k] = project(have, inner)
			}
		}
		return kept
	case []any:
		v, ok := value.([]any)
		if !ok || len(v) != len(f) {
			return value
		}
		kept := make([]any, len(v))
		for i := range v {
			kept[i] = project(v[i], f[i])
		}
		return kept
	}
	return value
}
