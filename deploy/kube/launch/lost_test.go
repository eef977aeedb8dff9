package launch

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fathom-train/fathom/deploy/kube/launch/launchtest"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

type object = launchtest.Object

// lossAt is when the nodes of these tests are lost, an hour after their objects were made.
var lossAt = time.Date(2026, 1, 2, 4, 4, 5, 0, time.UTC)

// place puts pod i of etcd and of the servers on node i of the list.
func place(s *launchtest.Server, nodes ...string) {
	for i, node := range nodes {
		for _, set := range []string{"etcd", "ps"} {
			s.Overlay(fmt.Sprintf("%s-%s-%d", name, set, i), object{"spec": object{"nodeName": node}})
		}
	}
}

// silence leaves pods as Kubernetes 1.34 does when their node stops reporting; evicted, as it does minutes later.
func silence(s *launchtest.Server, node string, evicted bool, pods ...string) {
	for _, pod := range pods {
		fields := object{"spec": object{"nodeName": node}, "status": object{"conditions": []any{
			object{"type": "Ready", "status": "False"}, object{"type": "ContainersReady", "status": "True"}}}}
		if evicted {
			fields["metadata"] = object{"deletionTimestamp": lossAt}
		}
		s.Overlay(name+"-"+pod, fields)
	}
}

// tie makes a pod the unschedulable successor of one whose volume is still bound.
func tie(s *launchtest.Server, pod, message string) {
	pod = name + "-" + pod
	s.SetStatus("persistentvolumeclaims", manifest.Claim(pod), object{"phase": "Bound"})
	s.Overlay(pod, object{"metadata": object{"creationTimestamp": lossAt}, "status": object{"phase": "Pending", "conditions": []any{
		object{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message}}}})
}

func warnings(t *testing.T, c *Cluster) string {
	t.Helper()
	state, err := c.State(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	all, err := c.Warnings(t.Context(), name, state)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, w := range all {
		lines = append(append(lines, w.Text), w.Commands...)
	}
	return strings.Join(lines, "\n")
}

func TestAMajorityInOneFailureDomainIsToldOf(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}), false)
	place(s, "n1", "n2", "n3")
	if got := warnings(t, c); got != "" {
		t.Errorf("three nodes without zones: %s", got)
	}
	for node, zone := range map[string]string{"n1": "a", "n2": "b", "n3": "b"} {
		s.Put("nodes", object{"apiVersion": "v1", "kind": "Node", "metadata": object{"name": node, "labels": object{manifest.ZoneLabel: zone}}}, "kubelet")
	}
	wantText(t, warnings(t, c), "zone b has 2 of the 3 pods of etcd", "zone b has 2 of the 3 pods of ps")
	s.Deny("get nodes")
	if got := warnings(t, c); got != "" {
		t.Errorf("zones that the user cannot see: %s", got)
	}
	place(s, "n1", "n2", "n1")
	wantText(t, warnings(t, c), "node n1 has 2 of the 3 pods of etcd (quickstart-etcd-0, quickstart-etcd-2)", "kubectl delete pod -n ml quickstart-ps-2")
}

func TestALostNodeIsNamedWithWhatToDo(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}), false)
	silence(s, "n2", false, "etcd-1", "ps-2", "coordinator-0")
	wantText(t, warnings(t, c), "node n2 does not respond; it has the pods quickstart-etcd-1, quickstart-coordinator-0, quickstart-ps-2",
		"kubectl delete pvc -n ml --wait=false data-quickstart-etcd-1 data-quickstart-ps-2\nkubectl delete node n2")
	if addrs, err := c.Coordinators(t.Context(), name); err != nil || len(addrs) != 1 || !strings.HasPrefix(addrs[0], "quickstart-coordinator-1.") {
		t.Errorf("coordinators to call: %v, %v", addrs, err)
	}
	launched(t, c, rendered(t, manifest.Options{ReplaceLostNodes: true}), false)
	if got := warnings(t, c); !strings.Contains(got, "by themselves") || strings.Contains(got, "kubectl") {
		t.Errorf("with the rights to replace them: %s", got)
	}
	tie(s, "etcd-0", "3 node(s) had volume node affinity conflict")
	if got := warnings(t, c); !strings.Contains(got, "2 of the 3 pods of etcd are lost") || !strings.HasSuffix(got, "fathom recover -n ml --cluster quickstart") {
		t.Errorf("with most of etcd lost: %s", got)
	}
}

func TestTheAdviceOnTheOnlyCopyOfAShardSaysWhatItCosts(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}, "spec.cluster.replicas=1"), false)
	silence(s, "n2", false, "ps-2")
	wantText(t, warnings(t, c), "If they come back, nothing is lost", "repeats its steps since the newest checkpoint", "delete pvc")
}

func TestTenderClearsAwayOnlyWhatCanBeSpared(t *testing.T) {
	const gone = "3 node(s) didn't match PersistentVolume's node affinity"
	for title, c := range map[string]struct {
		lose    func(*launchtest.Server)
		after   time.Duration
		standby bool
		needed  error
		want    []string
	}{
		"Kubernetes still waits for the node": {lose: func(s *launchtest.Server) { silence(s, "n2", false, "ps-1") }, after: time.Hour},
		"the grace period has just ended":     {lose: func(s *launchtest.Server) { silence(s, "n2", true, "ps-1") }, after: time.Second},
		"a pod on a live node is slow to end": {lose: func(s *launchtest.Server) {
			s.Overlay("quickstart-ps-1", object{"metadata": object{"deletionTimestamp": lossAt}, "spec": object{"nodeName": "n2"}})
		}, after: time.Hour},
		"evicted pods go, and their volumes may follow them": {lose: func(s *launchtest.Server) { silence(s, "n2", true, "ps-1", "worker-0") }, after: time.Minute, standby: true,
			want: []string{"delete pods/quickstart-ps-1", "patch pods/quickstart-worker-0", "delete pods/quickstart-worker-0"}},
		"volumes that cannot follow go": {lose: func(s *launchtest.Server) { tie(s, "etcd-1", gone); tie(s, "ps-1", gone) }, after: 2 * time.Minute,
			want: []string{"delete persistentvolumeclaims/data-quickstart-etcd-1", "delete pods/quickstart-etcd-1",
				"delete persistentvolumeclaims/data-quickstart-ps-1", "delete pods/quickstart-ps-1"}},
		"not at once":           {lose: func(s *launchtest.Server) { tie(s, "ps-1", gone) }, after: time.Second},
		"not by a standby":      {lose: func(s *launchtest.Server) { tie(s, "ps-1", gone) }, after: time.Hour, standby: true},
		"not of a drained node": {lose: func(s *launchtest.Server) { tie(s, "ps-1", "1 node(s) were unschedulable, "+gone) }, after: time.Hour},
		"not for a request that fits nowhere": {lose: func(s *launchtest.Server) {
			tie(s, "ps-1", "0/3 nodes are available: 3 Insufficient memory. preemption")
		}, after: time.Hour},
		"not of a node that may be full": {lose: func(s *launchtest.Server) { tie(s, "ps-1", "1 Insufficient memory, "+gone) }, after: time.Hour},
		"not for a selector": {lose: func(s *launchtest.Server) {
			tie(s, "ps-1", "1 node(s) didn't match Pod's node affinity/selector, "+gone)
		}, after: time.Hour},
		"not if a shard needs it": {lose: func(s *launchtest.Server) { tie(s, "ps-1", gone) }, after: time.Hour, needed: errors.New("shard 0 needs it")},
		"not if etcd needs it":    {lose: func(s *launchtest.Server) { tie(s, "etcd-0", gone); tie(s, "etcd-1", gone) }, after: time.Hour},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			s, cluster := connect(t)
			launched(t, cluster, rendered(t, manifest.Options{}), false)
			c.lose(s)
			if all, err := list[pod](t.Context(), cluster, pods, name); err != nil || cluster.noteLosses(t.Context(), name, all) != nil {
				t.Fatal("the losses are not noted: ", err)
			}
			before, audited := len(s.Calls()), 0
			tender := Tender{Job: name, Log: slog.New(slog.DiscardHandler), Zones: func(map[string]string) {}, Leads: func() bool { return !c.standby },
				Dispensable: func(string) error { return c.needed }, Acted: func(_, _, _, _ string) { audited++ }}
			err := tender.once(t.Context(), cluster, map[string]string{}, lossAt.Add(c.after))
			if kept := strings.HasSuffix(title, "needs it"); (err != nil) != kept {
				t.Errorf("error %v", err)
			}
			calls := append([]string(nil), s.Calls()[before:]...)
			if d := cmp.Diff(c.want, calls); d != "" {
				t.Error(d)
			}
			if deletions := len(slices.DeleteFunc(calls, func(call string) bool { return !strings.HasPrefix(call, "delete") })); audited != deletions {
				t.Errorf("%d of %d deletions are in the audit trail", audited, deletions)
			}
		})
	}
}

// Other nodes may be full or tainted for good, so the scheduler's message alone does not tell.
func TestANodeThatFellSilentIsKnownToBeLost(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}, "spec.cluster.replicas=1"), false)
	const busy = "1 Insufficient cpu, 1 node(s) had untolerated taint(s), 2 node(s) had volume node affinity conflict"
	tie(s, "ps-1", busy)
	if got := warnings(t, c); !strings.Contains(got, "so the volume is kept") || strings.Contains(got, "recover") || strings.Contains(got, "delete") {
		t.Errorf("while the node may be alive: %s", got)
	}
	silence(s, "n2", false, "ps-1")
	all, err := list[pod](t.Context(), c, pods, name)
	if err := errors.Join(err, c.noteLosses(t.Context(), name, all)); err != nil {
		t.Fatal(err)
	}
	tie(s, "ps-1", busy)
	wantText(t, warnings(t, c), "pod quickstart-ps-1 cannot be scheduled where its volume is", "kubectl delete pvc")
}

func TestRecoveryEndsTheOldEtcdBeforeNewCoordinatorsStart(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}), false)
	place(s, "n1", "n2", "n3")
	s.Overlay("quickstart-coordinator-0", object{"spec": object{"nodeName": "n1"}})
	before := len(s.Calls())
	if err := c.Recover(t.Context(), name, time.Minute, func(string) {}); err != nil {
		t.Fatal(err)
	}
	calls := s.Calls()[before:]
	wantOrder(t, calls, "patch persistentvolumeclaims/data-quickstart-etcd-0", "delete persistentvolumeclaims/data-quickstart-etcd-0",
		"delete persistentvolumeclaims/data-quickstart-ps-2", "delete pods/quickstart-etcd-0", "delete pods/quickstart-ps-2", "delete pods/quickstart-coordinator-0",
		"patch statefulsets/quickstart-etcd")

	s.Deny("delete pods")
	before = len(s.Calls())
	if err := c.Recover(t.Context(), name, time.Minute, func(string) {}); !errors.Is(err, ErrRefused) || len(s.Calls()) > before {
		t.Errorf("without the rights for all of it: %v after %v", err, s.Calls()[before:])
	}
}

func TestAPurgeTakesThePodsOfALostNode(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}), false)
	silence(s, "n2", false, "ps-1")
	for purge, want := range map[bool][]string{false: nil, true: {"quickstart-ps-1"}} {
		d, err := c.PlanDelete(t.Context(), name, purge)
		if err != nil || !slices.EqualFunc(d.lost, want, func(p pod, name string) bool { return p.Metadata.Name == name }) {
			t.Errorf("purge %v: %v, %v", purge, d, err)
		}
	}
}

func wantOrder(t *testing.T, calls []string, want ...string) {
	t.Helper()
	rest := calls
	for _, call := range want {
		i := slices.Index(rest, call)
		if i < 0 {
			t.Fatalf("%q is missing or early in:\n%s", call, strings.Join(calls, "\n"))
		}
		rest = rest[i+1:]
	}
}

func TestServersOfModelsAreNotTheJobOfTheirName(t *testing.T) {
	s, c := connect(t)
	s.Put("services", object{"apiVersion": "v1", "kind": "Service", "metadata": object{"name": name + "-serve",
		"labels": object{nameLabel: owner, instanceLabel: name, ownerLabel: owner, componentLabel: "serve"}}}, "kubectl")
	wantActions(t, but(launched(t, c, rendered(t, manifest.Options{}), false), Created), map[string]Action{})
}

func TestADeletedNodeIsKnownToBeLostAmongTaintedOnes(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}), false)
	patch := []byte(`{"metadata": {"annotations": {"` + selectedNode + `": "drained"}}, "spec": {"volumeName": "disk"}}`)
	disk := func(key, value string) {
		term := object{"matchExpressions": []any{object{"key": key, "operator": "In", "values": []any{value}}}}
		s.Put("persistentvolumes", object{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": object{"name": "disk"},
			"spec": object{"nodeAffinity": object{"required": object{"nodeSelectorTerms": []any{term}}}}}, "provisioner")
	}
	if _, err := c.at(claims).Patch(t.Context(), "data-quickstart-ps-1", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	tie(s, "ps-1", "1 node(s) had untolerated taint(s), 2 node(s) had volume node affinity conflict")
	disk(manifest.ZoneLabel, "west-a")
	wantText(t, warnings(t, c), "so the volume is kept")
	disk("kubernetes.io/hostname", "drained")
	wantText(t, warnings(t, c), "pod quickstart-ps-1 cannot be scheduled where its volume is")
	s.Deny("get nodes")
	wantText(t, warnings(t, c), "so the volume is kept", "If you have deleted that node", "--wait=false data-quickstart-ps-1")
}
