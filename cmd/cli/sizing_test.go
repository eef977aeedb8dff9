package cli

import (
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"
)

// requested adds up the CPUs and GiB that the pods of the quickstart request.
func requested(t *testing.T, flags ...string) (cpus, memory float64) {
	t.Helper()
	job := filepath.Join("..", "..", "deploy", "jobs", "quickstart.yaml")
	code, out, errs := command(t, nil, append([]string{"manifest", job, "--image", "registry.example/fathom:v1"}, flags...)...)
	if code != exitDone {
		t.Fatal(errs)
	}
	for document := range strings.SplitSeq(out, "---\n") {
		var set struct {
			Spec struct {
				appsv1.StatefulSetSpec
				Parallelism int32
			}
		}
		if !strings.Contains(document, "\n  template:\n") {
			continue
		}
		if err := yaml.Unmarshal([]byte(document), &set); err != nil {
			t.Fatal(err)
		}
		pods := float64(set.Spec.Parallelism)
		if set.Spec.Replicas != nil {
			pods = float64(*set.Spec.Replicas)
		}
		requests := set.Spec.Template.Spec.Containers[0].Resources.Requests
		cpus += pods * float64(requests.Cpu().MilliValue()) / 1000
		memory += pods * float64(requests.Memory().Value()) / gib
	}
	return cpus, memory
}

func TestRequestsFollowFromTheJob(t *testing.T) {
	if cpus, memory := requested(t); cpus < 1 || cpus > 2 || memory < 3 || memory > 4 {
		t.Errorf("a small job requests %v CPUs and %v GiB", cpus, memory)
	}
	if cpus, memory := requested(t, "--set", "spec.data.synthetic.vocabulary=3000000", "--set", "spec.data.synthetic.train_rows=3000000", "--server-memory", "32"); cpus != 12.5 || memory != 3*32+2*4+2.5 {
		t.Errorf("large tables request %v CPUs and %v GiB", cpus, memory)
	}
	if cpus, _ := requested(t, "--set", "spec.model.hidden=[2048, 1024]"); cpus != 12.5 {
		t.Errorf("a large network requests %v CPUs", cpus)
	}
	if cpus, memory := requested(t, "--server-cpu", "1000", "--worker-cpu", "4000", "--server-memory", "1", "--worker-memory", "8"); cpus != 11.5 || memory != 20.25 {
		t.Errorf("flags lead to %v CPUs and %v GiB", cpus, memory)
	}
}
