package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/coordinator/placement"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/job"
)

const gibibyte = 1 << 30

// requested adds up the CPUs and GiB that the pods of the quickstart request.
func requested(t *testing.T, flags ...string) (cpus, memory float64) {
	t.Helper()
	job := filepath.Join("..", "..", "deploy", "jobs", "quickstart.yaml")
	code, out, errs := command(t, nil, append([]string{"manifest", job, "--image", "registry.example/fathom:v1"}, flags...)...)
	if code != app.ExitDone {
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
		memory += pods * float64(requests.Memory().Value()) / gibibyte
	}
	return cpus, memory
}

func TestRequestsFollowFromTheJob(t *testing.T) {
	if cpus, memory := requested(t); cpus < 1 || cpus > 2 || memory < 3 || memory > 4 {
		t.Errorf("a small job requests %v CPUs and %v GiB", cpus, memory)
	}
	if cpus, memory := requested(t, "--set", "spec.data.synthetic.vocabulary=8000000", "--set", "spec.data.synthetic.train_rows=8000000", "--server-memory", "32"); cpus != 12.5 || memory != 3*32+2*4+2.5 {
		t.Errorf("large tables request %v CPUs and %v GiB", cpus, memory)
	}
	if cpus, _ := requested(t, "--set", "spec.model.hidden=[2048, 1024]"); cpus != 12.5 {
		t.Errorf("a large network requests %v CPUs", cpus)
	}
	if cpus, memory := requested(t, "--server-cpu", "1000", "--worker-cpu", "4000", "--server-memory", "1", "--worker-memory", "8"); cpus != 11.5 || memory != 20.25 {
		t.Errorf("flags lead to %v CPUs and %v GiB", cpus, memory)
	}
}

// pods are the StatefulSets and the Job of a manifest, by the end of their names, and the job that they train.
func pods(t *testing.T, flags ...string) (sets map[string]appsv1.StatefulSetSpec, j *job.Job, warnings string) {
	t.Helper()
	code, out, warnings := command(t, nil, append([]string{"manifest", terabyte, "--image", "registry.example/fathom:v1"}, flags...)...)
	if code != app.ExitDone {
		t.Fatal(warnings)
	}
	sets = map[string]appsv1.StatefulSetSpec{}
	for document := range strings.SplitSeq(out, "---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Name string }
			Data     map[string]string
		}
		var set struct{ Spec appsv1.StatefulSetSpec }
		err := yaml.Unmarshal([]byte(document), &o)
		if text := o.Data[manifest.JobFile]; text != "" {
			j, err = job.FromJSON([]byte(text))
		}
		if o.Kind == "StatefulSet" || o.Kind == "Job" {
			err = yaml.Unmarshal([]byte(document), &set)
			name := strings.TrimPrefix(o.Metadata.Name, "criteo-terabyte-")
			if o.Kind == "Job" {
				name = "worker" // without its digest
			}
			sets[name] = set.Spec
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return sets, j, warnings
}

var terabyte = filepath.Join("..", "..", "deploy", "jobs", "criteo-terabyte.yaml")

// Criteo 1TB on 32 servers, and 200 million records a day on 3 to 6, fit machines of 64 GiB and use all of them.
func TestReferenceJobsFitTheirMachines(t *testing.T) {
	daily := []string{"--rows", "100000000", "--train-rows", "200000000", "--follow", "--publish", "s3://models/clicks", "--set", "spec.cluster.workers=8"}
	for name, c := range map[string]struct {
		flags               []string
		ids, scored, memory int64
	}{
		"terabyte":         {[]string{"--rows", "800000000", "--train-rows", "4200000000"}, 800e6, 200e6, 32 * gibibyte},
		"daily, 3 servers": {append(daily, "--set", "spec.cluster.ps=3"), 100e6, 200e6, 32 * gibibyte},
		"daily, 6 servers": {append(daily, "--set", "spec.cluster.ps=6"), 100e6, 200e6, 20 * gibibyte},
	} {
		sets, j, warnings := pods(t, c.flags...)
		k := j.Spec.Cluster
		held := c.ids * 104 * int64(k.Replicas) / int64(k.PS) // 17 weights in 8 bits, with their moments, key and index
		resources := func(set string) corev1.ResourceRequirements { return sets[set].Template.Spec.Containers[0].Resources }
		server, coordinator, worker := resources("ps"), resources("coordinator"), resources("worker")
		if got := server.Limits.Memory().Value(); got > c.memory || got < held*5/4 {
			t.Errorf("%s: a server with %d bytes of rows gets %d, want at most %d", name, held, got, c.memory)
		}
		if got := sets["ps"].VolumeClaimTemplates[0].Spec.Resources.Requests.Storage().Value(); got < 4*held || got > 8*held {
			t.Errorf("%s: a server with %d bytes of rows has a volume of %d", name, held, got)
		}
		if got := coordinator.Requests.StorageEphemeral().Value(); got < 16*c.scored || coordinator.Limits.Memory().Value() > 2*gibibyte {
			t.Errorf("%s: the coordinator has %v", name, coordinator)
		}
		if exports := name != "terabyte"; exports != (worker.Requests.StorageEphemeral().Value() > 2*76*c.ids) {
			t.Errorf("%s: a worker has %v", name, worker)
		}
		var servers []string
		for i := range k.PS {
			servers = append(servers, fmt.Sprint("ps-", i))
		}
		placed, err := placement.Place(map[string][]string{"": servers}, nil, k.Shards, k.Replicas)
		if used := slices.Compact(slices.Sorted(slices.Values(slices.Concat(placed...)))); err != nil || len(used) != k.PS || warnings != "" {
			t.Errorf("%s: %d of %d servers hold shards; %v %s", name, len(used), k.PS, err, warnings)
		}
	}
}

func TestSizesCanBeGiven(t *testing.T) {
	sets, _, warnings := pods(t, "--rows", "800000000", "--server-storage", "33Gi", "--coordinator-memory", "3", "--coordinator-scratch", "5", "--worker-scratch", "7", "--publish", "s3://models/clicks",
		"--set", "spec.cluster.shards=4", "--set", "spec.train.lanes=4")
	if got := sets["ps"].VolumeClaimTemplates[0].Spec.Resources.Requests.Storage().String(); got != "33Gi" {
		t.Errorf("a server's volume has %s", got)
	}
	if got := sets["coordinator"].Template.Spec.Containers[0].Resources.Limits.Memory().Value(); got != 3*gibibyte {
		t.Errorf("a coordinator has %d bytes", got)
	}
	for set, size := range map[string]string{"coordinator": "5Gi", "worker": "7Gi"} {
		if !slices.ContainsFunc(sets[set].Template.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == "tmp" && v.EmptyDir.SizeLimit.String() == size }) {
			t.Errorf("%s has the volumes %v", set, sets[set].Template.Spec.Volumes)
		}
	}
	if got := sets["ps"].Template.Spec.Containers[0].Resources.Requests.StorageEphemeral().Value(); got < 2*76*800e6 {
		t.Errorf("a server that may export has %d bytes for it", got)
	}
	want(t, 0, 0, warnings, "60 of the 64 workers would idle", "20 of the 32 servers would idle")
}

// Volumes cannot change, and the servers need memory for the shards that the job has, not for those of a new one.
func TestLaunchingAgainKeepsVolumesAndShards(t *testing.T) {
	k := newKube(t)
	launch := func(flags ...string) (int, string, string) {
		return k.run(append([]string{"launch", terabyte, "--image", "registry.example/fathom:v1", "--rows", "800000000"}, flags...)...)
	}
	code, _, errs := launch("--wait", "false", "--server-storage", "20Gi", "--set", "spec.cluster.shards=4")
	want(t, code, app.ExitDone, errs, "20 of the 32 servers would idle")
	code, out, errs := launch("--wait", "false")
	want(t, code, app.ExitDone, out+errs, "statefulset.apps/criteo-terabyte-ps unchanged\n", "20 of the 32 servers would idle")
}

func TestServersRequestTheCoresThatKeepTheWorkersBusy(t *testing.T) {
	size := []string{"--rows", "800000000", "--train-rows", "4200000000", "--set", "spec.model.hidden=[64]", "--server-memory", "1024"}
	cores := func(flags ...string) int64 {
		sets, _, _ := pods(t, append(flags, size...)...)
		return sets["ps"].Template.Spec.Containers[0].Resources.Requests.Cpu().Value()
	}
	got := cores()
	if got <= 2 || got > 15 {
		t.Errorf("beside workers of 15 cores, a server requests %d", got)
	}
	if others := cores("--set", "spec.cluster.workers=8", "--set", "spec.cluster.ps=40"); others != got {
		t.Errorf("a server requests %d cores, and %d in a cluster of another size, so a change of that would restart it", got, others)
	}
	explain := append([]string{"job", "explain", terabyte}, size[:6]...)
	if _, explained, _ := command(t, nil, explain...); !strings.Contains(explained, fmt.Sprintf("servers of %d cores", got)) {
		t.Errorf("a server requests %d cores, which are not those in\n%s", got, explained)
	}
	_, explained, _ := command(t, nil, append(explain, "--server-cpu", "1000")...)
	want(t, 0, 0, explained, "bound by the servers' processors", "twice a server's cores")
}

func TestWorkersRequestTheCoresThatTheEstimateAssumes(t *testing.T) {
	for records, want := range map[string]int64{"1000000": 2, "60000000": 7, "4200000000": 15} {
		size := []string{"--rows", "800000000", "--train-rows", records}
		sets, _, _ := pods(t, size...)
		got := sets["worker"].Template.Spec.Containers[0].Resources.Requests.Cpu().Value()
		_, explained, _ := command(t, nil, append([]string{"job", "explain", terabyte}, size...)...)
		if got != want || !strings.Contains(explained, fmt.Sprintf("machines of %d cores", want)) {
			t.Errorf("%s records: a worker requests %d cores, want %d as in\n%s", records, got, want, explained)
		}
	}
	// One lane for each worker, no pipeline and no network leave little to do side by side.
	sets, _, _ := pods(t, "--rows", "800000000", "--train-rows", "4200000000", "--set", "spec.train.lanes=2", "--set", "spec.train.pipeline_depth=0", "--set", "spec.model.hidden=[8]")
	if got := sets["worker"].Template.Spec.Containers[0].Resources.Requests.Cpu().Value(); got != 3 {
		t.Errorf("a worker that gains little from more cores requests %d", got)
	}
	if _, explained, _ := command(t, nil, "job", "explain", terabyte, "--worker-cpu", "4000"); !strings.Contains(explained, "machines of 4 cores") {
		t.Errorf("--worker-cpu does not count in\n%s", explained)
	}
}
