package manifest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fathom-train/fathom/deploy/kube/manifest"
)

func patches(t *testing.T, text string) []manifest.Patch {
	t.Helper()
	all, err := manifest.ParsePatches([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

const companyPatches = `# for all
---
kind: Pod
metadata:
  labels: {team: ads}
  annotations: {example.net/cost-center: "17"}
spec:
  imagePullSecrets: [{name: registry}]
  priorityClassName: batch
  tolerations: [{key: dedicated, operator: Exists}]
---
kind: Pod
roles: [worker]
spec:
  priorityClassName: null
  nodeSelector: {pool: spot}
  tolerations: [{key: spot, operator: Exists}]
  containers:
  - name: fathom
    resources: {requests: {cpu: 3}, limits: {cpu: 3, memory: 10Gi}}
    volumeMounts: [{name: tmp, mountPath: /scratch}]
---
kind: ServiceAccount
roles: [ps, worker]
metadata: {annotations: {example.net/role: reader}}
`

func TestPatchesReachTheRolesTheyName(t *testing.T) {
	o := options()
	o.Patches = patches(t, companyPatches)
	d := decode(t, render(t, o))
	for name, pod := range d.templates() {
		worker := name == "quickstart-worker"
		if pod.Labels["team"] != "ads" || pod.Annotations["example.net/cost-center"] != "17" || len(pod.Spec.ImagePullSecrets) != 1 {
			t.Errorf("%s lacks what is for all: %+v", name, pod)
		}
		if (pod.Spec.PriorityClassName == "") != worker || (pod.Spec.NodeSelector["pool"] == "spot") != worker || (len(pod.Spec.Tolerations) == 2) != worker {
			t.Errorf("%s: priority %q, nodes %v, tolerations %v", name, pod.Spec.PriorityClassName, pod.Spec.NodeSelector, pod.Spec.Tolerations)
		}
	}
	for name, set := range d.sets {
		if _, changed := set.Spec.Selector.MatchLabels["team"]; changed {
			t.Errorf("the selector of %s, which cannot change, has the pods' new label", name)
		}
	}
	if d.accounts["quickstart-ps"].Annotations["example.net/role"] != "reader" || d.accounts["quickstart-etcd"].Annotations != nil {
		t.Errorf("accounts %v", d.accounts)
	}
	containers := d.jobs["quickstart-worker"].Spec.Template.Spec.Containers
	if len(containers) != 1 || containers[0].Image != image || len(containers[0].VolumeMounts) != 3 {
		t.Fatalf("containers %+v", containers)
	}
	if c := containers[0]; !strings.HasSuffix(strings.Join(c.Args, " "), "--threads 3") || !slices.Contains(c.Env, corev1.EnvVar{Name: "GOMEMLIMIT", Value: "9663676416"}) {
		t.Errorf("the worker does not follow its new resources: %v, %v", c.Args, c.Env)
	}

	s := serving()
	s.Patches = o.Patches
	objects, err := manifest.RenderServing(s)
	if err != nil {
		t.Fatal(err)
	}
	if text, err := manifest.YAML(objects); err != nil || !strings.Contains(string(text), "priorityClassName: batch") || strings.Contains(string(text), "spot") {
		t.Errorf("servers of models: %v\n%s", err, text)
	}
}

func TestPatchesThatWouldDoNothingOrHarmAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"spec: {}":                          `patch 1: kind is ""`,
		"kind: Pod\n---\nkind: pods":        `patch 2: kind is "pods"`,
		"kind: Pod\nroles: worker":          "roles is worker",
		"kind: Pod\nroles: [ps, workers]":   "roles is [ps workers]",
		"kind: Pod\nspec: {}\nspec: {a: 1}": `"spec" already set`,
		"- kind: Pod":                       "patch 1",
	} {
		if _, err := manifest.ParsePatches([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	for _, text := range []string{
		"kind: StatefulSet\nmetadata: {name: quickstart-ps}",
		"kind: Pod\nmetadata: null",
		"kind: Pod\nmetadata: {labels: {app.kubernetes.io/instance: other}}",
		"kind: Pod\nspec: {containers: [{name: fathom, resources: {limits: {memory: much}}}]}",
	} {
		o := options()
		o.Patches = patches(t, text)
		if _, err := manifest.Render(quickstart(t), o); !errors.Is(err, manifest.ErrOptions) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestCoordinatorsMayDeleteOnlyTheJobsOwnClaims(t *testing.T) {
	o := options()
	o.ReplaceLostNodes = true
	var claims []string
	for _, rule := range decode(t, render(t, o)).roles["quickstart-coordinator"].Rules {
		if slices.Contains(rule.Resources, "persistentvolumeclaims") && slices.Contains(rule.Verbs, "delete") {
			claims = append(claims, rule.ResourceNames...)
		}
	}
	want := []string{"data-quickstart-etcd-0", "data-quickstart-etcd-1", "data-quickstart-etcd-2", "data-quickstart-ps-0", "data-quickstart-ps-1", "data-quickstart-ps-2"}
	if !slices.Equal(claims, want) {
		t.Errorf("claims %v, want %v", claims, want)
	}
}
