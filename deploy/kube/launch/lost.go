package launch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/job"
)

// Warning is something about the nodes of a job that people should know.
type Warning struct {
	Text string `json:"text"`
	// Commands mend it, in this order.
	Commands []string `json:"commands,omitempty"`
}

// claim is what is read of a volume claim.
type claim struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		VolumeName string `json:"volumeName"`
	} `json:"spec"`
	Status struct {
		Phase string `json:"phase"`
		// AccessModes are those of the volume, which may be more than the claim has asked for.
		AccessModes []string `json:"accessModes"`
	} `json:"status"`
	// NodeDeleted is set by volumesOf.
	NodeDeleted bool `json:"-"`
}

// selectedNode on a claim names the node for which its volume was made.
const selectedNode = "volume.kubernetes.io/selected-node"

// volumesOf lists the claims of a job. Of those that hold up a pod, it notes whether their volume was on a node that is deleted,
// if nodes and volumes may be read.
func (c *Cluster) volumesOf(ctx context.Context, job string, waiting []pod) ([]claim, error) {
	all, err := list[claim](ctx, c, claims, job)
	for _, p := range waiting {
		held := p.heldBy(all)
		if held == nil || held.Metadata.Annotations[selectedNode] == "" {
			continue
		}
		name := held.Metadata.Annotations[selectedNode]
		_, err := c.objects.Resource(nodes).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			held.NodeDeleted, err = c.onlyOn(ctx, held.Spec.VolumeName, name)
		}
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
			return nil, c.explain("look at node "+name, err)
		}
	}
	return all, err
}

// onlyOn reports whether a volume is tied to a node. A zonal disk is made for a node too, and outlives it.
func (c *Cluster) onlyOn(ctx context.Context, volume, node string) (bool, error) {
	if volume == "" {
		return false, nil
	}
	found, err := c.objects.Resource(volumes).Get(ctx, volume, metav1.GetOptions{})
	if err != nil {
		return false, err
	}
	type requirement struct {
		Key, Operator string
		Values        []string
	}
	var v struct {
		Spec struct {
			NodeAffinity struct {
				Required struct {
					NodeSelectorTerms []struct{ MatchExpressions, MatchFields []requirement }
				}
			}
		}
	}
	text, err := found.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(text, &v)
	}
	terms := v.Spec.NodeAffinity.Required.NodeSelectorTerms
	return len(terms) == 1 && slices.ContainsFunc(slices.Concat(terms[0].MatchExpressions, terms[0].MatchFields), func(r requirement) bool {
		return r.Operator == "In" && len(r.Values) == 1 && (r.Values[0] == node || r.Key == "kubernetes.io/hostname")
	}), err
}

// silent reports whether Kubernetes has lost contact with the pod's node. Reading nodes takes
// rights in the whole cluster, but the pod tells, too: its kubelet always gives a reason for
// "not ready", while the node controller gives none, and later evicts the pod.
func (p *pod) silent() bool {
	ready := p.condition("Ready")
	return p.Spec.NodeName != "" && !p.ended() &&
		(ready.Status == "False" && ready.Reason == "" && p.condition("ContainersReady").Status == "True" ||
			p.condition("DisruptionTarget").Reason == "DeletionByTaintManager")
}

func (p *pod) ended() bool { return p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded" }

// stateful reports whether the pod has a volume.
func (p *pod) stateful() bool { return p.component() == "etcd" || p.component() == "ps" }

// lostAnnotation on a claim names the node that stopped responding while it ran the claim's pod.
const lostAnnotation = "fathom.dev/lost-node"

// heldBy returns the claim of a pod that some node would take if it could reach the volume of an earlier pod.
func (p *pod) heldBy(all []claim) *claim {
	if !p.unschedulable() || !slices.ContainsFunc(p.refusals(), aboutVolume) {
		return nil
	}
	for i, c := range all {
		if c.Metadata.Name == manifest.Claim(p.Metadata.Name) && c.Status.Phase == "Bound" &&
			c.Metadata.DeletionTimestamp == nil && c.Metadata.CreationTimestamp.Before(&p.Metadata.CreationTimestamp) {
			return &all[i]
		}
	}
	return nil
}

// tied is heldBy if the volume's node is gone. That is so if it was seen to be lost, or if no other reason of the scheduler could
// be that of a node that is alive, such as too little memory, a selector or a cordon.
func (p *pod) tied(all []claim) *claim {
	held := p.heldBy(all)
	if held == nil || held.Metadata.Annotations[lostAnnotation] != "" || held.NodeDeleted && p.onlyTaints() {
		return held
	}
	for _, reason := range p.refusals() {
		if !aboutVolume(reason) && !strings.Contains(reason, "node.kubernetes.io/unreachable") && !strings.Contains(reason, "node-role.kubernetes.io/") {
			return nil
		}
	}
	return held
}

// onlyTaints reports whether nothing but its volume and taints keep a pod from the nodes. Newer schedulers do not say which taints.
func (p *pod) onlyTaints() bool {
	return !slices.ContainsFunc(p.refusals(), func(reason string) bool { return !aboutVolume(reason) && !strings.Contains(reason, "taint") })
}

// refusals returns the parts of a message such as "0/3 nodes are available: 1 Insufficient memory, 2 node(s) had ...".
func (p *pod) refusals() []string {
	message, _, _ := strings.Cut(p.condition("PodScheduled").Message, ". ") // the rest is about preemption
	return strings.Split(message, ", ")
}

// aboutVolume knows the scheduler's wordings for a volume that a node cannot reach.
func aboutVolume(reason string) bool {
	return slices.ContainsFunc([]string{"volume node affinity conflict", "PersistentVolume's node affinity", "no available volume zone"},
		func(words string) bool { return strings.Contains(reason, words) })
}

// Warnings tells which nodes of a job are lost and what to do about it, or else where one
// more loss would stop the job. What the user may not read is left out.
func (c *Cluster) Warnings(ctx context.Context, name string, s State) ([]Warning, error) {
	config, err := c.jobConfig(ctx, name)
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	copies := map[string]int{"etcd": 3, "ps": 1}
	if j, err := job.FromJSON([]byte(config[manifest.JobFile])); err == nil { // else assume the worst
		copies["ps"] = j.Spec.Cluster.Replicas
	}
	if all, err := c.losses(ctx, name, s, copies); err != nil || len(all) > 0 {
		return all, err
	}
	zones := map[string]string{}
	if err := c.findZones(ctx, s.pods, zones); err != nil {
		return nil, err
	}
	var all []Warning
	for _, set := range s.Components {
		members := s.podsOf(set)
		if slices.ContainsFunc(members, func(p pod) bool { return p.Spec.NodeName == "" }) || len(members) < set.Want {
			continue // not placed yet
		}
		if node, there := crowded(members, copies[set.Name], func(p pod) string { return p.Spec.NodeName }); node != "" {
			all = append(all, c.crowding(set, "node "+node, there))
		} else if zone, there := crowded(members, copies[set.Name], func(p pod) string { return zones[p.Spec.NodeName] }); zone != "" {
			all = append(all, c.crowding(set, "zone "+zone, there))
		}
	}
	return all, nil
}

// losses are the warnings about nodes that are lost. copies is the size of each component's raft groups.
func (c *Cluster) losses(ctx context.Context, name string, s State, copies map[string]int) (all []Warning, err error) {
	volumes, err := c.volumesOf(ctx, name, s.pods)
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	silent := map[string][]string{}
	shared := false
	var stranded, pending []string // claims, pods
	var doubts []Warning
	majority := map[string]string{} // says of a component that its majority is lost
	for _, set := range s.Components {
		lost := 0
		for _, p := range s.podsOf(set) {
			switch {
			case p.silent():
				silent[p.Spec.NodeName] = append(silent[p.Spec.NodeName], p.Metadata.Name)
				shared = shared || p.onSharedVolume(volumes)
			case p.tied(volumes) != nil:
				pending = append(pending, p.Metadata.Name)
				all = append(all, Warning{Text: fmt.Sprintf("pod %s cannot be scheduled where its volume is", p.Metadata.Name)})
			case p.heldBy(volumes) != nil:
				doubts = append(doubts, Warning{Text: fmt.Sprintf("pod %s must run where its volume is, and that node may only be full, cordoned or not selected (%s), so the volume is kept",
					p.Metadata.Name, strings.Join(p.refusals(), ", "))})
				doubt := &doubts[len(doubts)-1]
				if p.onlyTaints() && copies[set.Name] >= 3 && set.Ready == set.Want-1 {
					doubt.Text += ". The other replicas have all data. If you have deleted that node, have the pod made again elsewhere; " +
						"coordinators that may read nodes find that out by themselves"
					doubt.Commands = []string{c.deleteClaims(manifest.Claim(p.Metadata.Name)), c.deletePods(p.Metadata.Name)}
				}
				continue
			default:
				continue
			}
			if p.stateful() {
				lost, stranded = lost+1, append(stranded, manifest.Claim(p.Metadata.Name))
			}
		}
		if lost > 0 && 2*lost >= copies[set.Name] {
			majority[set.Name] = fmt.Sprintf("%d of the %d pods of %s are lost, which can stop the job. If they come back, nothing is lost", lost, set.Want, set.Label())
		}
	}
	dead := slices.Sorted(maps.Keys(silent))
	for _, node := range dead {
		all = append(all, Warning{Text: fmt.Sprintf("node %s does not respond; it has the pods %s", node, strings.Join(silent[node], ", "))})
	}
	if len(all) == 0 {
		return doubts, nil
	}
	if len(doubts) > 0 { // the pods that are not lost may lack a majority, so no deletion is advised
		return append(all, doubts...), nil
	}
	if majority["etcd"] != "" {
		return append(all, Warning{Text: majority["etcd"] + ". If they will not, continue from the newest checkpoint",
			Commands: []string{fmt.Sprintf("fathom recover -n %s --cluster %s", c.namespace, name)}}), nil
	}
	if automatic, err := c.replacesLostNodes(ctx, name); err != nil || automatic && !shared {
		return append(all, Warning{Text: "the coordinators replace these pods by themselves, which takes about ten minutes"}), err
	}
	data := "the other replicas have all data"
	if majority["ps"] != "" {
		data = majority["ps"] + ". With new pods, the job repeats its steps since the newest checkpoint"
	}
	automation := "launch --replace-lost-nodes automates this"
	if shared {
		automation = "the coordinators never do, because a node that is only cut off can still write to these volumes"
	}
	remedy := Warning{Text: fmt.Sprintf("%s. If the node will not come back, have its pods made again elsewhere (%s)", data, automation)}
	if len(stranded) > 0 {
		remedy.Commands = []string{c.deleteClaims(stranded...)}
	}
	if len(pending) > 0 {
		remedy.Commands = append(remedy.Commands, c.deletePods(pending...))
	}
	if len(dead) > 0 {
		remedy.Commands = append(remedy.Commands, "kubectl delete node "+strings.Join(dead, " "))
	}
	return append(all, remedy), nil
}

// deleteClaims does not wait, because a claim stays until its pod is gone.
func (c *Cluster) deleteClaims(names ...string) string {
	return fmt.Sprintf("kubectl delete pvc -n %s --wait=false %s", c.namespace, strings.Join(names, " "))
}

func (c *Cluster) deletePods(names ...string) string {
	return fmt.Sprintf("kubectl delete pod -n %s %s", c.namespace, strings.Join(names, " "))
}

// replacesLostNodes reports whether the coordinators' Role lets them delete volume claims.
func (c *Cluster) replacesLostNodes(ctx context.Context, name string) (bool, error) {
	role, err := c.at(roles).Get(ctx, name+"-coordinator", metav1.GetOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return false, nil
	}
	if err != nil {
		return false, c.explain("look at the coordinators' Role", err)
	}
	granted, err := rulesOf(role.Object)
	return slices.ContainsFunc(granted, func(p permission) bool { return p.verb == "delete" && p.resource == claims.Resource }), err
}

// crowded returns the fullest failure domain and its pods, if a raft group of so many copies
// cannot be placed on the pods without depending on one domain. Groups of fewer than three
// depend on every copy, and pods in an unknown domain may be anywhere.
func crowded(members []pod, copies int, domainOf func(pod) string) (fullest string, there []string) {
	in := map[string][]string{}
	for _, p := range members {
		in[domainOf(p)] = append(in[domainOf(p)], p.Metadata.Name)
	}
	if copies < 3 || in[""] != nil {
		return "", nil
	}
	room := 0
	for _, domain := range slices.Sorted(maps.Keys(in)) {
		room += min(len(in[domain]), (copies-1)/2)
		if len(in[domain]) > len(there) {
			fullest, there = domain, in[domain]
		}
	}
	if room >= copies {
		return "", nil
	}
	return fullest, there
}

func (c *Cluster) crowding(set Component, domain string, there []string) Warning {
	last := there[len(there)-1]
	return Warning{
		Text: fmt.Sprintf("%s has %d of the %d pods of %s (%s), so losing it would stop the job. When there is room elsewhere and all pods are ready, move one pod at a time",
			domain, len(there), set.Want, set.Label(), strings.Join(there, ", ")),
		Commands: []string{c.deleteClaims(manifest.Claim(last)), c.deletePods(last)},
	}
}

// findZones adds the zones of the nodes of stateful pods to those that are known. Before
// Kubernetes 1.35 only the nodes have them; for who may not read nodes they stay unknown.
func (c *Cluster) findZones(ctx context.Context, all []pod, zones map[string]string) error {
	for _, p := range all {
		name := p.Spec.NodeName
		if name == "" || !p.stateful() || zones[name] != "" {
			continue
		}
		if zones[name] = p.Metadata.Labels[manifest.ZoneLabel]; zones[name] != "" {
			continue
		}
		node, err := c.objects.Resource(nodes).Get(ctx, name, metav1.GetOptions{})
		switch {
		case apierrors.IsForbidden(err):
			return nil
		case err == nil:
			zones[name] = node.GetLabels()[manifest.ZoneLabel]
		case !apierrors.IsNotFound(err):
			return c.explain("look at node "+name, err)
		}
	}
	return nil
}
